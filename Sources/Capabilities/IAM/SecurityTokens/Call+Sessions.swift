internal import API
internal import Access
internal import Identities
internal import Policies
internal import State

/// Helpers for operations that issue sessions. These operations do their own authorization.
extension Call {
    /// Returns the identities of any account, including every write acknowledged before this call, or nil if the
    /// account does not exist.
    func identities(of id: AccountID) throws(APIError) -> Reply<AccountIdentities?> {
        let identityCache = services.identities
        return try whenCurrent().flatMap { call throws(APIError) in
            if let account = try identityCache.currentAccount(id), identityCache.isCurrent(account) {
                return .now(account.identities)
            }
            // Some applied changes are not committed yet, so wait for the next commit of the state.
            return try call.waitUntilVisible().map {
                _ throws(APIError) in
                try identityCache.currentAccount(id)?.identities
            }
        }
    }

    /// Whether the caller's own policies allow `action` on `arn`. Call this only after ``identities(of:)``.
    ///
    /// - Throws: UnrecognizedClientException if the caller no longer exists.
    func isAllowed(_ action: String, on arn: String, _ condition: @escaping (ConditionKey) -> ContextValue?)
        throws(APIError) -> Bool
    {
        isAllowed(action, on: arn, as: try services.authorizer.permissions(of: self), condition)
    }

    /// - Parameter trustPolicy: A role's trust policy, which says who may assume the role.
    func isAllowed(
        _ action: String, on arn: String, trustPolicy: Policy? = nil, as permissions: CallerPermissions,
        _ condition: @escaping (ConditionKey) -> ContextValue?
    ) -> Bool {
        guard let resource = ResourceName(arn: arn) else { return false }
        let requestAttributes = RequestAttributes(
            call: self, permissions: permissions, resource: nil, inputConditions: condition)
        let request = AccessRequest(caller: permissions.caller, action: Action(action), resource: resource)
        func decide(in region: String?) -> Decision {
            requestAttributes.decide(request, resourcePolicy: trustPolicy) { key in
                key == .known(.resourceAccount)
                    ? .text(resource.account) : requestAttributes.inRegion(region).value(key)
            }
        }
        guard let failover else { return decide(in: nil).isAllowed }
        guard let owner = AccountID(resource.account), (try? failover.shares(owner)) == true else { return false }
        return failover.restrict(decide(in: nil)) { decide(in: $0.requestedRegion) }.isAllowed
    }
}
