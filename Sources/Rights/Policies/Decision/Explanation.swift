/// A decision, together with how each statement relates to the request.
package struct Explanation: Sendable {
    /// One statement, and whether it applies to the request.
    package struct Statement: Sendable {
        package let reference: StatementReference
        package let isAllow: Bool
        package let applicability: Applicability
        /// The operator and key of the failed condition, as written in the policy.
        package let failedCondition: String?
        fileprivate let actions: [Pattern]
        fileprivate let conditions: [Condition]

        /// The statement's condition keys, as written in the policy.
        package var conditionKeys: [String] { conditions.map { String($0.text.drop { $0 != " " }.dropFirst()) } }

        /// Describes a condition with its values, in plain English.
        package func describeCondition(at index: Int) -> String { conditions[index].describe(negated: false) }

        /// The entries of `Action` or `NotAction`, in lower case, that match none of `knownActions`.
        package func actions(notMatching knownActions: [Action]) -> [String] {
            actions.filter { pattern in
                !knownActions.contains { pattern.matches($0.lowercasedName.span, { _ in nil }, StepBudget()) }
            }.map(\.text)
        }
    }

    package let decision: Decision
    /// The statements of the caller's policies, followed by those of the resource policy.
    package let statements: [Statement]
}

extension CallerPolicies {
    /// Evaluates a request and reports for every statement whether it applies. Slow, since it visits all statements.
    ///
    /// The parameters are as for ``decide(_:resourcePolicy:context:)``. The decision has its own budget. `steps` limits
    /// only the per-statement results, which are unreliable once it is exhausted.
    package func explain(
        _ request: AccessRequest, resourcePolicy: Policy? = nil,
        steps: StepBudget = StepBudget(40 * StepBudget.decisionMax), context: RequestContext
    ) -> Explanation {
        let (decision, choices) = decideForEachTagVariant(request, resourcePolicy: resourcePolicy, context: context)
        var statements: [Explanation.Statement] = []
        for (kind, policies) in policiesByKind(resourcePolicy) {
            for (policyIndex, policy) in policies.enumerated() {
                for (statementIndex, statement) in policy.statements.enumerated() {
                    // The boundary matters only for principals, which only resource policies have.
                    let applicability = statement.applicability(
                        to: request, hasBoundary: permissionsBoundary != nil,
                        { choices.value($0, steps.value(of: $0, in: context)) }, steps)
                    steps.consume(32)
                    let failedCondition =
                        if case .failedCondition(let position) = applicability {
                            statement.conditions[position].text
                        } else { nil as String? }
                    statements.append(
                        Explanation.Statement(
                            reference: StatementReference(
                                kind, StatementPosition(policyIndex: policyIndex, statementIndex: statementIndex),
                                in: policies),
                            isAllow: statement.isAllow, applicability: applicability, failedCondition: failedCondition,
                            actions: statement.actions.entries, conditions: statement.conditions))
                }
            }
        }
        return Explanation(decision: decision, statements: statements)
    }

    func policiesByKind(_ resourcePolicy: Policy?) -> [(PolicyKind, [Policy])] {
        [
            (.identity, identity.policies), (.permissionsBoundary, permissionsBoundary?.policies ?? []),
            (.session, session?.policies ?? []),
            (.resource, resourcePolicy.map { [$0] } ?? []),
        ]
    }
}
