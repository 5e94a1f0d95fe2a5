internal import Identities
internal import SignIn
internal import State

/// What a person could have used in one account, in the time of which the audit trail has no records.
struct PossibleAccess: Codable, Sendable {
    /// Keeps the patterns small enough for one request.
    static let patternCountMax = 250
    private static let allPatterns = ["*", "ssm:/*"]

    let account: String
    /// The texts of the ``SecretPattern``s that the person could read.
    let patterns: [String]
    /// The keys from that time, if the person could have created them.
    let accessKeys: [ListExposedValues.Key]
}

extension PossibleAccess {
    /// Counts expired grants and those that need approval too, and takes a role with policies written by hand for an
    /// administrator's.
    ///
    /// - Parameter person: Unknown teams count as all teams.
    /// - Parameter removed: The account's grants that no longer exist.
    /// - Returns: Nil if the person could read nothing in the account.
    init?(
        of person: PersonAccess, in account: AccountID, _ identities: AccountIdentities, removed: [PersonAccess.Grant],
        until end: Timestamp
    ) throws {
        let grants = (identities.allGrants.map { PersonAccess.Grant($0, in: account) } + removed).filter(person.mayHave)
        var roles = grants.isEmpty ? [] : [AccessGrant.roleName]
        let signInGrantsByRole = Dictionary(grouping: PersonAccess.Grant.signInGrants(of: identities, in: account)) {
            $0.role
        }
        // A trust policy written by hand may admit anybody.
        roles += identities.signInRoleNames.filter {
            $0 != AccessGrant.roleName && signInGrantsByRole[$0]?.contains(where: person.mayHave) != false
        }
        let policyGrantsByRole = Dictionary(grouping: identities.policyGrants.filter { $0.source.holderKind == "role" })
        {
            $0.source.holderName
        }
        // Nil stands for an administrator's rights.
        var patterns = Set(grants.filter { $0.right != SecretGrant.Access.audit.rawValue }.map(\.pattern))
        for role in roles {
            let policyGrants = policyGrantsByRole[role] ?? []
            patterns.formUnion(policyGrants.map { $0.right == .admin ? nil : $0.pattern })
            if identities.policyDocuments(ofRole: role).count > policyGrants.count { patterns.insert(nil) }
        }
        guard !patterns.isEmpty else { return nil }
        let isAdministrator = patterns.contains(nil)
        self.init(
            account: account.description,
            patterns: isAdministrator ? Self.allPatterns : Self.widenedToFit(patterns.compactMap { $0 }),
            accessKeys: isAdministrator ? try Self.accessKeys(of: identities, createdUntil: end) : [])
    }

    /// Replaces too many patterns with their top folders, or else with all names.
    private static func widenedToFit(_ patterns: [String]) -> [String] {
        guard patterns.count > patternCountMax else { return patterns.sorted() }
        let folders = Set(
            patterns.map { text in
                guard let pattern = try? SecretPattern(text) else { return text }
                let folder = pattern.prefix.trimmingPrefix("/").prefix { $0 != "/" }
                return "\(pattern.isForParameters ? "ssm:/" : "")\(folder)*"
            })
        return folders.count > patternCountMax ? allPatterns : folders.sorted()
    }

    private static func accessKeys(of identities: AccountIdentities, createdUntil end: Timestamp) throws
        -> [ListExposedValues.Key]
    {
        let request = try PageRequest(count: .max)
        return try identities.users(request).elements.flatMap { user in
            try identities.accessKeys(of: .id(user.identity.id), request).elements.compactMap { key in
                let createdAt = Timestamp(millisecondsSince1970: key.createdAt * 1_000)
                guard createdAt <= end else { return nil }
                return ListExposedValues.Key(
                    accessKeyId: key.id, user: user.identity.arn, isActive: key.isActive,
                    createdAt: ListExposedValues.text(createdAt))
            }
        }
    }
}

extension PersonAccess {
    /// Whether the grant to a team, a domain or a person may have applied to this person.
    fileprivate func mayHave(_ grant: Grant) -> Bool {
        switch grant.kind {
        case "team": teams?.contains(grant.name) != false
        case "domain": addresses.isEmpty || addresses.contains { $0.hasSuffix("@" + grant.name) }
        default:
            addresses.contains(grant.name.lowercased())
                || names.subject.map { AccessGrant.Grantee.person(subject: $0).name } == grant.name
        }
    }
}
