package import Access
package import Policies

/// The ``Component`` that issues sessions to rotation runners, the processes that execute rotation functions. A session
/// is valid only while its runner holds the claim (a lease) on an invocation. If no capability provides this component,
/// such sessions are refused.
package protocol RunnerSessionIssuer: Component {
    /// Checks that the runner still holds the claim.
    ///
    /// - Returns: The call, after the read barrier.
    /// - Throws: UnrecognizedClientException if the claim has ended.
    func requireActiveClaim(_ claim: Session.RunnerClaim, _ call: Call) throws(APIError) -> Reply<Call>

    /// States what the principal's session policy forbids, if this component wrote it, since users never see that policy.
    func sessionRule(for action: Action, of principal: Principal) -> String?
}
