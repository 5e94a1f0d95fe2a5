extension CallerPolicies {
    /// Where the caller's own policies can allow an action: texts with one of which the last field of each such ARN begins.
    ///
    /// It ignores conditions, denials, boundaries and session policies, which only take rights away. Beyond these texts, only the policy of a
    /// resource can allow the action to a caller who is not the root.
    package func reach(of action: Action) -> Set<[UInt8]> {
        var beginnings: Set<[UInt8]> = []
        for statement in identity.policies.lazy.flatMap(\.statements) where statement.isAllow {
            let steps = StepBudget(StepBudget.decisionMax)
            guard statement.actions.selects({ $0.matches(action.folded.span, { _ in nil }, steps) }) || steps.isExhausted else { continue }
            beginnings.formUnion(statement.resources.isInverted ? [[]] : statement.resources.entries.map { Array($0.literal) })
        }
        return beginnings
    }
}

extension CallerPolicies {
    /// Whether nothing can take away what an Allow gives: there is no Deny, condition, boundary or session policy.
    package var isUnconditional: Bool {
        guard permissionsBoundary == nil, session == nil else { return false }
        return identity.policies.lazy.flatMap(\.statements).allSatisfy { $0.isAllow && $0.conditions.isEmpty }
    }
}
