/// The value chosen, in one evaluation, for each tag key that exists in several spellings.
///
/// Secrets, KMS keys and requests can carry both `team` and `TEAM`, but policies treat those as one key, so each value
/// is tried in turn. For a request tag, every value must be allowed. For a resource tag, the oldest value must be
/// allowed and no other may be forbidden. Adding a second spelling thus cannot gain a permission, hide a tag from a
/// Deny, or take an Allow away from others.
struct TagChoices {
    /// Maximum number of value combinations to try. A request with more is denied.
    static let countMax = 16

    fileprivate var chosen: [ConditionKey: String] = [:]
    /// The resource tags for which a value other than the oldest is chosen.
    fileprivate var keysWithNewerValue: Set<ConditionKey> = []

    /// Resolves the request's value `found` to what a policy sees: the chosen spelling, or by default the first.
    func value(_ key: ConditionKey, _ found: ContextValue?) -> ContextValue? {
        guard case .spellings(let values)? = found else { return found }
        return (chosen[key] ?? values.first).map { .text($0) }
    }
}

extension CallerPolicies {
    /// Evaluates once, or once per combination if a policy tests a tag that has several spellings.
    ///
    /// - Returns: The first denial, or else the first decision, with the tag values that produced it.
    func decideForEachSpelling(
        _ request: AccessRequest, resourcePolicy: Policy?, context: RequestContext
    ) -> (decision: Decision, choices: TagChoices) {
        let steps = StepBudget()
        var choices = TagChoices()
        var untried: [TagChoices] = []
        var allowed: (decision: Decision, choices: TagChoices)?
        for _ in 0..<TagChoices.countMax {
            let decision = decideOnce(request, resourcePolicy: resourcePolicy, steps) { key in
                let found = context(key)
                if case .spellings(let values)? = found, choices.chosen[key] == nil {
                    for value in values.dropFirst().prefix(TagChoices.countMax) {
                        var other = choices
                        other.chosen[key] = value
                        if case .resourceTag = key { other.keysWithNewerValue.insert(key) }
                        untried.append(other)
                    }
                    choices.chosen[key] = values.first
                }
                return choices.value(key, found)
            }
            switch decision {
            case .allowed: if allowed == nil { allowed = (decision, choices) }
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
            guard let next = untried.popLast() else { return allowed ?? (decision, choices) }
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
        self = values.count == 1 ? .text(first) : .spellings(values)
    }
}
