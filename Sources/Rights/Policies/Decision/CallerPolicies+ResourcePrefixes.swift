extension CallerPolicies {
    /// Returns prefixes that cover every resource on which the caller's identity policies could allow the action. Each
    /// is a prefix of an ARN's last field.
    ///
    /// Conditions, Deny statements, boundaries and session policies are ignored, since they only remove permissions.
    /// Outside these prefixes, only a resource policy can allow the action to a caller other than the root.
    package func allowedResourcePrefixes(of action: Action) -> Set<[UInt8]> {
        var prefixes: Set<[UInt8]> = []
        for statement in identity.policies.lazy.flatMap(\.statements) where statement.isAllow {
            let steps = StepBudget(StepBudget.decisionMax)
            guard
                statement.actions.selects({ $0.matches(action.lowercasedName.span, { _ in nil }, steps) })
                    || steps.isExhausted
            else { continue }
            prefixes.formUnion(
                statement.resources.isInverted ? [[]] : statement.resources.entries.map { Array($0.literalPrefix) })
        }
        return prefixes
    }
}

extension CallerPolicies {
    /// Whether nothing can restrict an Allow: there is no Deny, condition, boundary or session policy.
    package var isUnconditional: Bool {
        guard permissionsBoundary == nil, session == nil else { return false }
        return identity.policies.lazy.flatMap(\.statements).allSatisfy { $0.isAllow && $0.conditions.isEmpty }
    }
}
