/// Decides whether removing a resource's tags could give any caller access, from the statements that test them.
package struct TagRestrictions: Sendable {
    private let statements: [Statement]
    /// Whether any statement depends on a secret's `Type`, which then acts like a tag.
    package let testsSecretType: Bool

    package init(in policies: [Policy]) {
        let all = policies.flatMap(\.statements).map {
            (statement: $0, keys: $0.conditions.map(\.key) + $0.variableKeys)
        }
        statements = all.filter { $0.keys.contains(where: \.isResourceTag) }.map(\.statement)
        testsSecretType = all.contains { $0.keys.contains(.known(.secretResourceType)) }
    }

    /// Whether removing all of the resource's tags could end a Deny of one of the actions, or make an Allow apply.
    /// Conditions on the caller or the request count as met.
    ///
    /// - Parameter tags: Returns the values of the resource's tags, and nil for other keys.
    package func restricts(_ actions: [Action], on resource: ResourceName, tags: RequestContext) -> Bool {
        statements.contains { statement in
            let steps = StepBudget()
            return statement.restricts(actions, on: resource, tags, steps) || steps.isExhausted
        }
    }
}

extension Statement {
    private var resourceVariableKeys: [ConditionKey] {
        resources.entries.flatMap { entry -> [ConditionKey] in
            if case .arn(_, let lastField) = entry { lastField.variableKeys } else { [] }
        }
    }

    fileprivate var variableKeys: [ConditionKey] { resourceVariableKeys + conditions.flatMap(\.variableKeys) }

    fileprivate func restricts(
        _ candidates: [Action], on resource: ResourceName, _ tags: RequestContext, _ steps: StepBudget
    ) -> Bool {
        let coversAction = candidates.contains { action in
            actions.selects { $0.matches(action.lowercasedName.span, { _ in nil }, steps) }
        }
        guard coversAction, !resourceVariableKeys.isEmpty || selects(resource, tags, steps) else { return false }
        if variableKeys.contains(where: { tags($0) != nil }) { return true }
        return conditions.contains { condition in
            let isMetWithoutTag = !condition.requiresKey
            guard let value = tags(condition.key), isMetWithoutTag == isAllow else { return false }
            guard case .text = value, condition.variableKeys.isEmpty else { return true }
            return condition.isMet(tags, steps) != isMetWithoutTag
        }
    }
}

extension Condition {
    fileprivate var variableKeys: [ConditionKey] {
        originalValues.flatMap { Pattern($0.utf8, .variables).variableKeys }
    }
}

extension ConditionKey {
    fileprivate var isResourceTag: Bool {
        switch self {
        case .resourceTag: true
        case .other(let name): name.contains(":resourcetag/")
        case .known, .principalTag, .requestTag: false
        }
    }
}
