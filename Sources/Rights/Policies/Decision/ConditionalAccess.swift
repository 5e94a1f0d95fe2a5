/// The possible outcomes of a request when some of its context, such as the source address or the time, is unknown.
///
/// The analysis evaluates no policy itself. It calls ``CallerPolicies/decide(_:resourcePolicy:context:)`` with and
/// without the statements that depend on the unknown keys. Conditions are treated as independent, so access may be
/// reported as possible even though no real request meets them all.
package struct ConditionalAccess: Sendable {
    /// A statement that applies only for some values of the unknown keys.
    package struct ConditionalStatement: Sendable {
        package let statement: StatementReference
        /// The conditions in plain English. For an Allow, all must hold. For a Deny they are negated, and at least one
        /// must hold.
        package let conditions: [String]
    }

    /// Whether the request may be allowed for some values of the unknown keys.
    package fileprivate(set) var isPossible = false
    /// Whether the request is explicitly denied for all values of the unknown keys.
    package fileprivate(set) var isAlwaysDenied = false
    /// The Allow statements that apply, or may apply.
    package fileprivate(set) var grants: [StatementReference] = []
    /// At least one Allow from each list must apply. An empty list means that there were too many statements to
    /// analyze.
    package fileprivate(set) var requiredAllows: [[ConditionalStatement]] = []
    /// None of these Deny statements may apply.
    package var denials: [ConditionalStatement] = []

    package var isCertain: Bool { isPossible && requiredAllows.isEmpty && denials.isEmpty }
}

extension CallerPolicies {
    /// - Parameter isUnknown: Whether a key's value is unknown or varies between requests.
    /// - Parameter context: Queried for all other keys.
    package func conditionalAccess(
        of request: AccessRequest, resourcePolicy: Policy?, isUnknown: (ConditionKey) -> Bool, context: RequestContext
    ) -> ConditionalAccess {
        var usedUnknownKey = false
        let decision = decide(request, resourcePolicy: resourcePolicy) { key in
            guard isUnknown(key) else { return context(key) }
            usedUnknownKey = true
            return nil
        }
        guard usedUnknownKey || decision.isAllowed else {
            return ConditionalAccess(isAlwaysDenied: decision.isForbidden)
        }
        guard let candidates = candidates(for: request, resourcePolicy, isUnknown, context) else {
            return ConditionalAccess(isPossible: true, requiredAllows: usedUnknownKey ? [[]] : [])
        }
        return conditionalAccess(among: candidates) { subset in
            func policy(_ kind: PolicyKind, _ use: PolicyUse) -> Policy {
                Policy(subset.filter { $0.reference.kind == kind }.map(\.strippedStatement), for: use)
            }
            let reducedPolicies = CallerPolicies(
                identity: PolicySet([policy(.identity, .identity)]),
                permissionsBoundary: permissionsBoundary.map { _ in PolicySet([policy(.permissionsBoundary, .identity)])
                },
                session: session.map { _ in PolicySet([policy(.session, .session)]) })
            return reducedPolicies.decide(request, resourcePolicy: resourcePolicy.map { policy(.resource, $0.use) }) {
                isUnknown($0) ? nil : context($0)
            }
        }
    }

    private func conditionalAccess(among candidates: [Candidate], _ decide: ([Candidate]) -> Decision)
        -> ConditionalAccess
    {
        let unconditional = candidates.filter(\.conditions.isEmpty)
        let conditional = candidates.filter { !$0.conditions.isEmpty }
        let conditionalAllows = conditional.filter { $0.strippedStatement.isAllow && $0.applies }
        let bestCaseDecision = decide(unconditional + conditionalAllows)
        var access = ConditionalAccess(
            isPossible: bestCaseDecision.isAllowed, isAlwaysDenied: bestCaseDecision.isForbidden)
        access.denials = conditional.filter { !$0.strippedStatement.isAllow && decide([$0]).isForbidden }.map(
            \.conditionalStatement)
        guard bestCaseDecision.isAllowed else { return access }
        access.grants = candidates.filter { $0.strippedStatement.isAllow && $0.applies }.map(\.reference)
        guard !decide(unconditional).isAllowed else { return access }
        guard conditionalAllows.count <= Candidate.searchedAllowsMax else {
            access.requiredAllows = [[]]
            return access
        }
        func isSufficient(_ allowIndices: Set<Int>) -> Bool {
            decide(unconditional + allowIndices.sorted().map { conditionalAllows[$0] }).isAllowed
        }
        var minimalSet = Set(conditionalAllows.indices)
        for number in conditionalAllows.indices.reversed() where isSufficient(minimalSet.subtracting([number])) {
            minimalSet.remove(number)
        }
        // For each statement of a minimal sufficient set, grow a maximal insufficient set without it. One of the
        // remaining statements must then apply.
        access.requiredAllows = minimalSet.sorted().map { omittedIndex in
            var insufficientSet = minimalSet.subtracting([omittedIndex])
            for number in conditionalAllows.indices where !isSufficient(insufficientSet.union([number])) {
                insufficientSet.insert(number)
            }
            return conditionalAllows.indices.filter { !insufficientSet.contains($0) }.map {
                conditionalAllows[$0].conditionalStatement
            }
        }
        return access
    }

    /// - Returns: Nil if evaluating the statements exceeds the step budget.
    private func candidates(
        for request: AccessRequest, _ resourcePolicy: Policy?, _ isUnknown: (ConditionKey) -> Bool,
        _ context: RequestContext
    ) -> [Candidate]? {
        let steps = StepBudget(40 * StepBudget.decisionMax)
        var candidates: [Candidate] = []
        for (kind, policies) in policiesByKind(resourcePolicy) {
            for (policyIndex, policy) in policies.enumerated() {
                for (statementIndex, statement) in policy.statements.enumerated() {
                    guard
                        statement.actions.selects({
                            $0.matches(request.action.lowercasedName.span, { _ in nil }, steps)
                        })
                    else { continue }
                    let (stripped, conditions) = statement.strippingUnknownKeys(
                        on: request.resource, isUnknown, context, steps)
                    let applicability = stripped.applicability(
                        to: request, hasBoundary: permissionsBoundary != nil,
                        { TagChoices().value($0, steps.value(of: $0, in: context)) }, steps)
                    guard applicability != .resourceMismatch, applicability != .principalMismatch else { continue }
                    let reference = StatementReference(
                        kind, StatementPosition(policyIndex: policyIndex, statementIndex: statementIndex), in: policies)
                    let applies = if case .applies = applicability { true } else { false }
                    candidates.append(
                        Candidate(
                            reference: reference, strippedStatement: stripped, conditions: conditions, applies: applies)
                    )
                }
            }
        }
        return steps.isExhausted ? nil : candidates
    }
}

/// A statement that matches a request's action, resource and caller.
private struct Candidate {
    /// Maximum number of conditional Allow statements to search for the required ones. The search is quadratic.
    static let searchedAllowsMax = 32

    let reference: StatementReference
    /// The statement without the parts that depend on unknown keys.
    let strippedStatement: Statement
    /// Descriptions of the removed parts, as in ``ConditionalAccess/ConditionalStatement``.
    let conditions: [String]
    /// Whether `strippedStatement` applies. A Deny that does not may still apply to a tag whose key differs only in
    /// case.
    let applies: Bool

    var conditionalStatement: ConditionalAccess.ConditionalStatement {
        ConditionalAccess.ConditionalStatement(statement: reference, conditions: conditions)
    }
}

extension Statement {
    /// Removes each condition, and the resource list, whose evaluation reads an unknown key, including through a
    /// variable.
    fileprivate func strippingUnknownKeys(
        on resource: ResourceName, _ isUnknown: (ConditionKey) -> Bool, _ context: RequestContext, _ steps: StepBudget
    ) -> (Statement, leftOut: [String]) {
        var unknownLookupCount = 0
        func value(_ key: ConditionKey) -> ContextValue? {
            guard isUnknown(key) else { return TagChoices().value(key, steps.value(of: key, in: context)) }
            unknownLookupCount += 1
            return nil
        }
        var resources = resources
        var keptConditions = [Condition]()
        var removedDescriptions = [String]()
        _ = selects(resource, value, steps)
        if unknownLookupCount > 0 {
            removedDescriptions.append(
                "the variables in the statement's resources \(isAllow ? "select" : "do not select") this resource")
            resources = InvertibleList(entries: [.everything], isInverted: false)
        }
        for condition in conditions {
            unknownLookupCount = 0
            _ = condition.isMet(value, steps)
            if unknownLookupCount > 0 {
                removedDescriptions.append(condition.describe(negated: !isAllow))
            } else {
                keptConditions.append(condition)
            }
        }
        guard !removedDescriptions.isEmpty else { return (self, []) }
        return (
            Statement(
                sid: sid, isAllow: isAllow, principals: principals, actions: actions, resources: resources,
                conditions: keptConditions), removedDescriptions
        )
    }
}
