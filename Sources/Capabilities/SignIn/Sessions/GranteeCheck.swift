package import Identities
internal import Policies

/// Finds the names in a grant that probably admit nobody. The provider cannot be asked for its people, so this goes by
/// the spelling, by what is known of the product, and by those who are signed in.
package struct GranteeCheck {
    private let settings: SignInSettings
    private let issuer: String
    /// For each team, address and subject of somebody who is signed in, all grantees of each such person.
    private var members: [AccessGrant.Grantee: [Set<AccessGrant.Grantee>]] = [:]
    private let unverifiedAddresses: Set<String>
    private let knowsSessions: Bool
    private let hasVerifiedAddresses: Bool

    /// - Parameter signedIn: Nil if the sessions are unknown, as in a client.
    package init(_ settings: SignInSettings, signedIn: [Person]?) {
        let people = signedIn ?? []
        knowsSessions = signedIn != nil
        self.settings = settings
        issuer = settings.issuerName
        for person in people {
            let grantees = Set(person.identity.grantees)
            for grantee in grantees { members[grantee, default: []].append(grantees) }
        }
        unverifiedAddresses = Set(people.flatMap(\.otherNames).map { $0.lowercased() })
        hasVerifiedAddresses = people.contains { $0.email != nil }
    }

    /// Returns the other grantees that include every signed-in member of this one, such as a person's teams.
    package func grantees(including grantee: AccessGrant.Grantee) -> [AccessGrant.Grantee] {
        guard let people = members[grantee], let first = people.first else { return [] }
        return first.filter { other in other != grantee && people.allSatisfy { $0.contains(other) } }
            .sorted { $0.label < $1.label }
    }

    /// Returns the domain of an address, or the one at which all signed-in members have their verified address.
    package func domain(of grantee: AccessGrant.Grantee) -> String? {
        let domains = Set(
            (members[grantee] ?? [[grantee]]).map { $0.first(where: \.isAddress)?.name.split(separator: "@").last })
        guard domains.count == 1, case let domain?? = domains.first else { return nil }
        return String(domain)
    }

    /// Returns nil if the name may admit somebody.
    package func warning(about grantee: AccessGrant.Grantee) -> String? {
        guard members[grantee] == nil, let reason = Self.spellingProblem(of: grantee) ?? providerProblem(of: grantee)
        else { return nil }
        return "The \(grantee.kind.rawValue) '\(grantee.name)' probably matches nobody: \(reason)."
    }

    package func warning(aboutDomain domain: String) -> String? {
        addressProblem.map { "The domain '\(domain)' probably matches nobody: \($0)." }
    }

    private static func spellingProblem(of grantee: AccessGrant.Grantee) -> String? {
        let name = grantee.name
        guard let first = name.first, let last = name.last else { return nil }
        let isEnclosed = "<[({\"'`“‘".contains(first) && ">])}\"'`”’".contains(last)
        let hasInvisible = name.unicodeScalars.contains { [.format, .control].contains($0.properties.generalCategory) }
        // The commas of an LDAP name, as in `cn=ops,ou=groups`, belong to it.
        let isList = ",;".contains(last) || name.contains(where: ",;".contains) && !name.contains("=")
        let isPastedPerson =
            grantee.kind == .person
            && (name.contains { $0.isWhitespace || "<>".contains($0) } || name.hasPrefix("mailto:") || last == ".")
        return isEnclosed || hasInvisible || isList || isPastedPerson || first.isWhitespace || last.isWhitespace
            ? "brackets, punctuation and spaces count as part of the name. Give one name, exactly as the provider "
                + "sends it" : nil
    }

    private func providerProblem(of grantee: AccessGrant.Grantee) -> String? {
        if grantee.kind == .team {
            if grantee.name.contains("@"), members[.person(address: grantee.name)] != nil {
                return "that is a person's address. Use --person or --approver-person"
            }
            return issuer == "accounts.google.com" && settings.groupsClaim == "groups"
                ? "Google sends no groups. Name people, with --person or --approver-person" : nil
        }
        guard grantee.isAddress else {
            let isGUID = grantee.name.split(separator: "-").map(\.count) == [8, 4, 4, 4, 12]
            return isEntraID && isGUID
                ? "at Entra ID, an object ID is not the subject. Use an app role as a team" : nil
        }
        return unverifiedAddresses.contains(grantee.name)
            ? "somebody has signed in with this address, but the provider has not verified it. Use a team or a subject"
            : addressProblem
    }

    /// Entra ID has many hosts, but all its issuers of version 2 have this suffix.
    private var isEntraID: Bool { issuer.hasSuffix("/v2.0") || issuer.hasPrefix("sts.windows.net/") }

    private var addressProblem: String? {
        guard !hasVerifiedAddresses else { return nil }
        if isEntraID { return "Entra ID does not verify addresses. Use an app role as a team" }
        guard settings.scopes.contains("email") else {
            return "only verified addresses count, and sign-in does not ask for the scope email"
        }
        if settings.isAuthentik {
            return "Authentik verifies no address by default. Use a team, or a scope mapping that sets email_verified"
        }
        // A name claim is usually set because the provider sends no verified address to name people by.
        return !knowsSessions || members.isEmpty && settings.nameClaim == nil
            ? nil
            : "only verified addresses count, and nobody who is signed in has one. If the provider verifies none, use "
                + "a team or a subject"
    }
}
