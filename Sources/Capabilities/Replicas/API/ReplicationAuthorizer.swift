package import API
internal import Access
internal import Policies
package import Secrets
internal import State

/// Evaluates policies to decide whether a replica requested with `ForceOverwriteReplicaSecret` may overwrite an
/// existing secret in its region.
package struct ReplicationAuthorizer: OverwriteAuthorizer {
    private let services: Services

    package init(_ services: Services) { self.services = services }

    package func allows(_ requester: [UInt8], toOverwrite secret: SecretAccessAttributes) throws -> Bool {
        let scope = ARNScope(partition: secret.arn.partition, region: secret.arn.region)
        guard let decodedRequester = ReplicationRequester.decode(requester, in: scope),
            let permissions = try callerPermissions(of: decodedRequester.principal)
        else { return false }
        let attributes = services.identities.attributes(of: secret)
        // Fail closed: a policy that this release cannot parse may contain a Deny.
        guard secret.policy == nil || attributes.policy != nil else { return false }
        return decodedRequester.canOverwrite(attributes, permissions)
    }

    package func hasDeny(_ policy: String) -> Bool {
        // Fail closed: a policy that cannot be parsed may contain a Deny.
        (try? Policy(stored: policy, for: .resource))?.hasDeny ?? true
    }

    /// - Returns: Nil if the caller or its access key no longer exists.
    private func callerPermissions(of principal: Principal) throws -> CallerPermissions? {
        let identities = services.identities
        guard let id = AccountID(principal.account), let account = try identities.currentAccount(id) else { return nil }
        return try CallerPermissionsCache(identities).permissions(
            of: principal, in: account, sourceAccount: try identities.sourceAccount(of: principal))
    }
}
