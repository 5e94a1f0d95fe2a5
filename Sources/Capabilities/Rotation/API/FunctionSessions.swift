package import API
package import Access
package import Policies
internal import State

/// Ensures that a function's credentials are valid only while a runner holds the invocation that they were issued for.
package final class FunctionSessions: RunnerSessionIssuer {
    package init() {}

    /// Checks the runner's claim, and returns the call after it has passed the read barrier.
    ///
    /// - Throws: UnrecognizedClientException if the invocation has completed or timed out.
    package func requireActiveClaim(_ claim: Session.RunnerClaim, _ call: Call) throws(APIError) -> Reply<Call> {
        guard let owner = AccountID(claim.account) else { throw .unrecognizedClient }
        return try call.whenCurrent().flatMap { call throws(APIError) in
            try call.read { try $0.functions.claimedInvocation(of: owner, number: claim.number) }.map {
                invocation throws(APIError) -> Call in
                guard let invocation, invocation.claim?.nonce == claim.nonce, let deadline = invocation.deadline,
                    deadline > call.now
                else {
                    throw .unrecognizedClient
                }
                if case .pendingResult = invocation.purpose { throw .unrecognizedClient }
                return call
            }
        }
    }

    package func sessionRule(for action: Action, of principal: Principal) -> String? {
        guard principal.session?.policy?.hasPrefix(FunctionRole.policyPrefix) == true else { return nil }
        let rule =
            action.name.hasPrefix("kms:")
            ? "use KMS keys only through Secrets Manager" : "read secrets, and change only the one that it rotates"
        return "a rotation function may \(rule), whatever its role allows"
    }

    package func everySecond() {}
}
