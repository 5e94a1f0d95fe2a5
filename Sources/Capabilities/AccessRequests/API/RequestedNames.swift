package import API
internal import Access
package import Identities
package import Policies
internal import State

/// The names that a request asks for.
package struct RequestedNames: Sendable {
    package let pattern: SecretPattern
    /// Allows reading them.
    package let policy: Policy
    /// The request's grant, if the request is open and the caller is one of its approvers.
    private let approverGrantID: String?

    package init(_ request: AccessRequestRecord, _ caller: RequestCaller) throws(APIError) {
        guard request.right != .admin else {
            throw APIError(.validation, "A request to be an administrator has no pattern: it covers every name.")
        }
        pattern = try SecretPattern(input: request.pattern)
        let grant = SecretGrant(
            access: .read, pattern: pattern, partition: caller.call.services.scope.partition,
            account: caller.call.principal.account)
        do { policy = try Policy(stored: grant.document, for: .identity) } catch { throw .internalFailure }
        approverGrantID = request.isOpen && caller.refusal(toAnswer: request) == nil ? request.grantID : nil
    }

    /// Reads the grant anew, since it may be revoked between two steps of a scan.
    package func isShownToApprover(_ call: Call) throws(APIError) -> Bool {
        guard let approverGrantID else { return false }
        let grant = try call.services.identities.currentAccount(call.account)?.identities.grant(id: approverGrantID)
        return grant.map { $0.showsNames && !$0.hasExpired(at: call.epochSeconds) } ?? false
    }
}

extension AccessGrant {
    package var showsNames: Bool { approval?.showsNames == true }
}
