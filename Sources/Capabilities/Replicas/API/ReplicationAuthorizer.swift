package import API
internal import Access
internal import Policies
package import Secrets
package import State

/// Evaluates policies to decide whether a forced replica may overwrite a secret in its region.
package struct ReplicationAuthorizer: OverwriteAuthorizer {
    private let services: Services

    package init(_ services: Services) { self.services = services }

    package func allows(_ requester: [UInt8], toOverwrite secret: SecretProtection) throws -> Bool {
        let scope = ARNScope(partition: secret.arn.partition, region: secret.arn.region)
        guard let caller = ReplicationRequester.decode(requester, in: scope),
            let rights = try rights(of: caller.principal)
        else { return false }
        let facts = services.identities.facts(of: secret)
        // Fail closed: a policy that this release cannot parse may contain a Deny.
        guard secret.policy == nil || facts.policy != nil else { return false }
        return caller.canOverwrite(facts, rights)
    }

    package func isRoot(_ requester: [UInt8], of account: AccountID) -> Bool {
        guard let principal = ReplicationRequester.decode(requester, in: services.scope)?.principal else {
            return false
        }
        return principal.isRoot && principal.account == account.description
    }

    package func hasDeny(_ policy: String) -> Bool {
        // Fail closed: a policy that cannot be parsed may contain a Deny.
        (try? Policy(stored: policy, for: .resource))?.hasDeny ?? true
    }

    /// - Returns: Nil if the caller or its access key no longer exists.
    private func rights(of principal: Principal) throws -> CallerRights? {
        let directory = services.identities
        guard let id = AccountID(principal.account), let account = try directory.current(id) else { return nil }
        return try CallerRightsCache(directory).rights(
            of: principal, in: account, sourceAccount: try directory.sourceAccount(of: principal))
    }
}
