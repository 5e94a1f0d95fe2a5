internal import API
internal import Encodings
internal import IAM
internal import Identities
internal import Policies
internal import SignIn
internal import State

struct ComparedPrincipal {
    /// Such as `the user bob` or `the team dev`.
    let label: String
    let analyzed: AnalyzedPrincipal
}

/// The principals of one account, for any number of comparisons. Each is resolved once.
final class ComparedPrincipals {
    /// Stands for all who are signed in to one role with the same grants.
    struct SignedInPerson {
        let label: String
        let role: String
        let grantees: Set<AccessGrant.Grantee>
    }

    private struct SessionKey: Hashable {
        let role: String
        var name: String?
        let grantIDs: Set<String>
    }

    let account: AccountPrincipals
    /// The roles in which grants to people count, starting with the shared one.
    let grantRoles: [String]
    private let rolePolicies: [String: CallerPolicies]
    private let identities: [ComparedPrincipal]
    private let allGrants: [AccessGrant]
    private let grantIndex: PrefixIndex<AccessGrant>
    private var sessions: [SessionKey: AnalyzedPrincipal?] = [:]
    private var people: [SignedInPerson]?

    init(_ account: AccountPrincipals) throws {
        self.account = account
        allGrants = account.currentGrants
        grantIndex = PrefixIndex(grants: allGrants)
        identities = try ([account.root] + account.usersAndRoles).compactMap(account.resolve).map(
            ComparedPrincipal.init)
        let roles = [AccessGrant.roleName] + account.signInRoleNames.filter { $0 != AccessGrant.roleName }
        var policies: [String: CallerPolicies] = [:]
        for role in roles {
            policies[role] = try account.grantee(.init(kind: .person, text: ""), inRole: role)?.permissions.policies
        }
        rolePolicies = policies
        grantRoles = roles.filter { policies[$0] != nil }
    }

    /// Returns the grants to teams and people that may give the value of either name.
    func grants(on name: String, or other: String? = nil) -> [AccessGrant] {
        let found = grantIndex.values(for: name).filter { $0.overlaps(name) }
        return found + (other.map { grants(on: $0).filter { !$0.overlaps(name) } } ?? [])
    }

    /// Returns a session of a person who has these grants; nil if grants do not count in the role.
    func session(in role: String, named name: String? = nil, with grants: [AccessGrant]) throws -> AnalyzedPrincipal? {
        let key = SessionKey(role: role, name: name, grantIDs: Set(grants.map(\.id)))
        if let session = sessions[key] { return session }
        let session = try account.grantee(
            AnalyzedPrincipal.Name(kind: .person, text: "", grantIDs: key.grantIDs.sorted()), inRole: role,
            sessionName: name)
        sessions.updateValue(session, forKey: key)
        return session
    }

    func signedInPeople() throws -> [SignedInPerson] {
        if let people { return people }
        let services = account.services
        let grantees = Set(allGrants.map(\.grantee))
        var seen: [String: Set<Set<AccessGrant.Grantee>>] = [:]
        let found = try services.state.store.signIn.sessions(at: services.now()) {
            $0.role.account == account.account.basis.account
        }.map {
            SignedInPerson(
                label: "the person \($0.person.name)", role: $0.role.name,
                grantees: grantees.intersection($0.person.attributes.identity.grantees))
        }.filter { !$0.grantees.isEmpty && seen[$0.role, default: []].insert($0.grantees).inserted }
        people = found
        return found
    }

    /// Returns everybody who might read the target, with their grants on both names.
    ///
    /// - Parameters:
    ///   - named: Those whom the policies of the two items and their keys name.
    ///   - isIncluded: Selects by the policies of the user or role.
    func all(
        named: [AnalyzedPrincipal.Name], source: String, target: String, where isIncluded: (CallerPolicies) -> Bool
    )
        throws -> [ComparedPrincipal]
    {
        var all = identities.filter { isIncluded($0.analyzed.permissions.policies) }
        let grants = grants(on: source, or: target)
        for name in Set(named).sorted(by: { $0.sortKey < $1.sortKey }) where ![.root, .user, .role].contains(name.kind)
        {
            // A policy may name one person's session, who can be in any team.
            let path = name.kind == .session ? ARN(name.text)?.resourcePath ?? [] : []
            let person =
                path.count == 3 && grantRoles.contains(path[1])
                ? try session(in: path[1], named: path[2], with: grants) : nil
            if let principal = try person ?? account.resolve(name) {
                all.append(ComparedPrincipal(label: name.kind == .public ? "anybody" : name.text, analyzed: principal))
            }
        }
        let grantsByGrantee = Dictionary(grouping: grants, by: \.grantee)
        for role in grantRoles where rolePolicies[role].map(isIncluded) == true {
            let suffix = role == AccessGrant.roleName ? "" : " in the role \(role)"
            let grantees = grantsByGrantee.map { ($0.key.label, $0.value) }.sorted { $0.0 < $1.0 }
            // One team may give a person the source, and another the target.
            let people = try signedInPeople().filter { $0.role == role }
                .map { ($0.label, $0.grantees.compactMap { grantsByGrantee[$0] }) }.filter { $0.1.count > 1 }
                .map { ($0.0, Array($0.1.joined())) }
            for (label, grants) in grantees + people {
                guard let session = try session(in: role, with: grants) else { continue }
                all.append(ComparedPrincipal(label: label + suffix, analyzed: session))
            }
        }
        return all
    }
}

extension ComparedPrincipal {
    fileprivate init(_ principal: AnalyzedPrincipal) {
        self.init(label: principal.localCaller?.displayName ?? principal.name.text, analyzed: principal)
    }
}
