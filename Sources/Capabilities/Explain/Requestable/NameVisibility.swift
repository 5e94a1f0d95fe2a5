internal import API
internal import AccessRequests
internal import Identities
internal import LMDB
internal import Policies
internal import State

/// Decides which names ``ListRequestableNames`` shows to a caller.
///
/// A grant that shows names discloses those that the caller could find and read after an approval. The policies are
/// evaluated as if it were approved, so a Deny or a permissions boundary hides the name. As in a search, KMS keys are
/// not considered.
struct NameVisibility<Index: RequestableIndex> {
    private let call: Call
    private let permissions: CallerPermissions
    private let permissionsIfApproved: CallerPermissions
    /// Allows exactly the names that the request matches; nil if the call is not about a request.
    private let requested: CallerPolicies?
    /// Whether the caller may list every name anyway.
    let canListAll: Bool
    /// The resource prefixes outside of which no name is visible.
    let allowedPrefixes: Set<[UInt8]>

    /// Fails if the caller can see no name at all.
    init?(_ call: Call, _ permissions: CallerPermissions, request: RequestedNames?) throws(APIError) {
        let check = try AccessCheck(call, permissions, on: .any) { _ in nil }
        for action in [Index.listAction, Index.searchAction] where try check.isDenied(action) { return nil }
        var disclosing = (permissions.grants?.requestable ?? []).filter(\.grant.showsNames).map(\.policy)
        if let request, try request.isShownToApprover(call) { disclosing.append(request.policy) }
        guard request != nil || !disclosing.isEmpty else { return nil }
        self.call = call
        self.permissions = permissions
        permissionsIfApproved = permissions.adding(disclosing)
        requested = request.map { CallerPolicies(identity: PolicySet([$0.policy])) }
        canListAll = try check.isAllowed(Index.listAction)
        let scanned = request == nil ? CallerPolicies(identity: PolicySet(disclosing)) : permissionsIfApproved.policies
        allowedPrefixes =
            request != nil && canListAll ? [[]] : scanned.allowedResourcePrefixes(of: Index.describeAction)
    }

    func isVisible(_ record: Index.Record, _ txn: borrowing ReadTransaction) throws -> Bool {
        let (resource, arn) = try Index.resource(of: record, call, txn)
        let check = try AccessCheck(call, permissions, on: resource) { _ in nil }
        guard let requested else { return try !check.isAllowed(Index.readAction) && isDisclosed(resource) }
        guard let name = ResourceName(arn: arn) else { return false }
        // Not the real caller, since a root is allowed without a policy.
        let reader = Caller.identity(arn: permissions.arn, id: nil)
        let read = AccessRequest(caller: reader, action: Index.readAction, resource: name)
        guard requested.decide(read, context: { _ in nil }).isAllowed else { return false }
        return try canListAll || check.isAllowed(Index.describeAction) || isDisclosed(resource)
    }

    private func isDisclosed(_ resource: Resource) throws -> Bool {
        let check = try AccessCheck(call, permissionsIfApproved, on: resource) { _ in nil }
        return try check.isAllowed(Index.describeAction) && check.isAllowed(Index.readAction)
            && !Index.otherReadActions.contains { try check.isDenied($0) }
    }
}
