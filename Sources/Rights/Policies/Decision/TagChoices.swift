/// The value chosen, in one evaluation, for each tag key that exists in several variants that differ only in case.
///
/// Secrets, KMS keys and requests can carry both `team` and `TEAM`, but policies treat those as one key, so each value
/// is tried in turn. For a request tag, every value must be allowed. For a resource tag, the oldest value must be
/// allowed and no other may be forbidden. Adding a second variant thus cannot gain a permission, hide a tag from a
/// Deny, or take an Allow away from others.
struct TagChoices {
    /// Maximum number of value combinations to try. A request with more is denied.
    static let countMax = 16

    fileprivate var selectedValues: [ConditionKey: String] = [:]
    /// The resource tags for which a value other than the oldest is chosen.
    fileprivate var keysWithNewerValue: Set<ConditionKey> = []

    /// Resolves `requestValue` to what a policy sees: the value of the selected variant, or by default of the first.
    func value(_ key: ConditionKey, _ requestValue: ContextValue?) -> ContextValue? {
        guard case .tagCaseVariants(let values)? = requestValue else { return requestValue }
        return (selectedValues[key] ?? values.first).map { .text($0) }
    }
}

extension CallerPolicies {
    /// Evaluates once, or once per combination if a policy tests a tag key that has several case variants.
    ///
    /// - Returns: The first denial, or else the first decision, with the tag values that produced it.
    func decideForEachTagVariant(
        _ request: AccessRequest, resourcePolicy: Policy?, context: RequestContext
    ) -> (decision: Decision, choices: TagChoices) {
        let steps = StepBudget()
        var choices = TagChoices()
        var untriedChoices: [TagChoices] = []
        var firstAllowed: (decision: Decision, choices: TagChoices)?
        for _ in 0..<TagChoices.countMax {
            let decision = decideOnce(request, resourcePolicy: resourcePolicy, steps) { key in
                let requestValue = context(key)
                if case .tagCaseVariants(let values)? = requestValue, choices.selectedValues[key] == nil {
                    for value in values.dropFirst().prefix(TagChoices.countMax) {
                        var alternative = choices
                        alternative.selectedValues[key] = value
                        if case .resourceTag = key { alternative.keysWithNewerValue.insert(key) }
                        untriedChoices.append(alternative)
                    }
                    choices.selectedValues[key] = values.first
                }
                return choices.value(key, requestValue)
            }
            switch decision {
            case .allowed: if firstAllowed == nil { firstAllowed = (decision, choices) }
            case .implicitlyDenied where !choices.keysWithNewerValue.isEmpty:
                // An Allow with `StringNotEquals` also forbids a value. Detect that by checking whether the request is
                // allowed without the tag.
                let decisionWithoutTag = decideOnce(request, resourcePolicy: resourcePolicy, steps) { key in
                    choices.keysWithNewerValue.contains(key) ? nil : choices.value(key, context(key))
                }
                if decisionWithoutTag.isAllowed { return (decision, choices) }
                if decisionWithoutTag == .tooCostly { return (decisionWithoutTag, choices) }
            case .implicitlyDenied, .explicitlyDenied, .tooCostly: return (decision, choices)
            }
            guard let next = untriedChoices.popLast() else { return firstAllowed ?? (decision, choices) }
            choices = next
        }
        // A Deny might match one of the untried combinations.
        return (.tooCostly, choices)
    }
}

extension ContextValue {
    /// Fails if there are no values.
    ///
    /// - Parameter values: The values of all tags whose key matches the requested one, ignoring case.
    package init?(tagValues values: [String]) {
        guard let first = values.first else { return nil }
        self = values.count == 1 ? .text(first) : .tagCaseVariants(values)
    }
}
