internal import API
internal import Access
internal import Identities
internal import JSON
internal import Policies

/// The issuers for which a trust policy admits people. A grant names its issuer, so it admits nobody once the settings
/// name a different one.
struct GrantedIssuers {
    private(set) var hasCurrent = false
    private(set) var others: Set<String> = []

    init(trustPolicy: String, current: Issuer?) {
        for statement in TrustGrant.statements(of: try? JSONReader.read(trustPolicy.utf8.span.bytes))
        where Self.admitsPeople(statement) {
            let issuers = TrustGrant.providers(of: statement).compactMap { Issuer(provider: $0)?.name }
            if issuers.isEmpty || issuers.contains(where: { $0 == current?.name }) {
                hasCurrent = true
            } else {
                others.formUnion(issuers)
            }
        }
    }

    private static func admitsPeople(_ statement: JSONValue) -> Bool {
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
    private static let shownCountMax = 10

    private(set) var currentCount = 0
    /// Each entry is a role's ARN, followed by the other issuers that its grants name.
    private var staleRoles: [String] = []

    init(issuer: String, _ services: Services) throws {
        let directory = services.state.component(SignInDirectory.self)
        for account in try services.identities.accountIDs().compactMap(services.identities.account) {
            for (role, _) in directory.roleNames(of: account).compactMap(account.identities.roleAndTrustPolicy) {
                let issuers = GrantedIssuers(trustPolicy: role.trustPolicy, current: Issuer(url: issuer))
                if issuers.hasCurrent { currentCount += 1 }
                if !issuers.others.isEmpty {
                    staleRoles.append("\(role.identity.arn) (\(issuers.others.sorted().joined(separator: ", ")))")
                }
            }
        }
    }

    /// Nil if all grants are for the current issuer.
    var warning: String? {
        guard !staleRoles.isEmpty else { return nil }
        let more = staleRoles.count > Self.shownCountMax ? " and \(staleRoles.count - Self.shownCountMax) more" : ""
        let roles = staleRoles.sorted().prefix(Self.shownCountMax).joined(separator: ", ")
        return
            "grants for another issuer admit nobody here: \(roles)\(more); run 'conclave sign-in grant' again for each, or 'revoke'"
    }
}
