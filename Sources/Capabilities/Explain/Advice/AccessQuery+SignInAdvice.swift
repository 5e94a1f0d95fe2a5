internal import API
internal import Access
internal import IAM
internal import Identities
internal import State

extension AccessQuery {
    /// Returns advice to sign in differently, if the person then needs fewer changes by an administrator. Otherwise the
    /// advice would bypass the second factor, approval or limits that come with a grant which they already have.
    func signInAdvice(
        for caller: QueriedCaller, insteadOf refusal: AccessAnswer, by services: Services, within account: AccountID?
    ) async throws -> [Advice]? {
        var fresh = self
        fresh.context = context.filter { $0.key.lowercased() != "aws:tokenissuetime" }
        var withSecondFactor = fresh
        withSecondFactor.context = fresh.context.filter { !$0.key.lowercased().hasPrefix("aws:multifactorauth") }
            .merging(["aws:MultiFactorAuthPresent": ["true"], "aws:MultiFactorAuthAge": ["0"]]) { $1 }
        var options = [
            (how: "again", query: fresh, caller: caller), ("with a second factor", withSecondFactor, caller),
        ]
        if caller.lacksGrantsInThisRole, let shared = try caller.inSharedRole(services) {
            let how = "to the role \(AccessGrant.roleName)"
            options += [(how, fresh, shared), (how + " with a second factor", withSecondFactor, shared)]
        }
        func changeCount(_ answer: AccessAnswer) -> Int { answer.steps.count { $0.kind != .request } }
        var fewestChanges = changeCount(refusal)
        var advice: [Advice]?
        for (how, query, caller) in options where fewestChanges > 0 {
            let answer = try await query.answer(for: caller, by: services, within: account)
            guard answer.allowed || !answer.steps.isEmpty, changeCount(answer) < fewestChanges else { continue }
            fewestChanges = changeCount(answer)
            advice = Advice.changes(of: [Advice("They can sign in \(how).")] + answer.steps)
        }
        return advice
    }
}
