internal import API
internal import Access
internal import Identities
internal import JSON
internal import Policies

/// The issuers for which a trust policy admits people. A grant names its issuer, so it admits nobody once the settings
/// name a different one.
struct GrantedIssuers {
    private(set) var hasCurrentIssuer = false
    private(set) var otherIssuers: Set<String> = []

    init(trustPolicy: String, current: Issuer?) {
        for statement in TrustGrant.statements(of: try? JSONReader.read(trustPolicy.utf8.span.bytes))
        where Self.allowsSignIn(statement) {
            let issuers = TrustGrant.providers(of: statement).compactMap { Issuer(provider: $0)?.name }
            if issuers.isEmpty || issuers.contains(where: { $0 == current?.name }) {
                hasCurrentIssuer = true
            } else {
                otherIssuers.formUnion(issuers)
            }
        }
    }

    init(of grants: [AccessGrant], current: Issuer?) {
        hasCurrentIssuer = grants.contains { $0.issuer == current?.name }
        otherIssuers = Set(grants.map(\.issuer).filter { $0 != current?.name })
    }

    private static func allowsSignIn(_ statement: JSONValue) -> Bool {
        guard statement["Effect"]?.text == "Allow", case .object(let comparisons)? = statement["Condition"] else {
            return false
        }
        return comparisons.contains { comparison in
            guard case .object(let keys) = comparison.value else { return false }
            return keys.contains { ConditionKey($0.name) == .known(.signIn) }
        }
    }
}

/// Summarizes the sign-in roles of all accounts by the issuers that their grants name.
struct GrantSummary {
    private static let listedRolesMax = 10

    /// The number of roles that have a grant for the current issuer.
    private(set) var currentRoleCount = 0
    /// Each entry is a role's ARN, followed by the other issuers that its grants name.
    private var staleRoles: [String] = []
    /// Whether any grant of the current issuer is to a team.
    private(set) var hasTeamGrants = false

    init(issuer: String, _ services: Services) throws {
        let lookupCache = services.state.component(SignInLookupCache.self)
        for account in try services.identities.accountIDs().compactMap(services.identities.account) {
            let grants = account.identities.allGrants
            let current = Issuer(url: issuer)
            if grants.contains(where: { $0.grantee.kind == .team && $0.issuer == current?.name }) {
                hasTeamGrants = true
            }
            for (role, policy) in lookupCache.roleNames(of: account).compactMap(account.identities.roleAndTrustPolicy) {
                let issuers =
                    policy.admitsByGrant
                    ? GrantedIssuers(of: grants, current: current)
                    : GrantedIssuers(trustPolicy: role.trustPolicy, current: current)
                if role.signInGrants.contains(where: { $0.kind == "team" && $0.issuer == current?.name }) {
                    hasTeamGrants = true
                }
                if issuers.hasCurrentIssuer { currentRoleCount += 1 }
                if !issuers.otherIssuers.isEmpty {
                    staleRoles.append("\(role.identity.arn) (\(issuers.otherIssuers.sorted().joined(separator: ", ")))")
                }
            }
        }
    }

    /// Nil if all grants are for the current issuer.
    var warning: String? {
        guard !staleRoles.isEmpty else { return nil }
        let overflowText =
            staleRoles.count > Self.listedRolesMax ? " and \(staleRoles.count - Self.listedRolesMax) more" : ""
        let roles = staleRoles.sorted().prefix(Self.listedRolesMax).joined(separator: ", ")
        return
            "grants for another issuer admit nobody here: \(roles)\(overflowText); run 'conclave sign-in grant' or 'conclave access grant' again for each, or 'revoke'"
    }
}
