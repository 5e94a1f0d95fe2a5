/// All policies that apply to a caller. Built once per key or session, and rebuilt when one of the policies changes.
package struct CallerPolicies: Sendable {
    /// The policies of the user and its groups, or of the role.
    package var identity: PolicySet
    /// One managed policy that caps what `identity` can grant.
    package var permissionsBoundary: PolicySet?
    /// The session policies. A federated user created without any has an empty set, and therefore almost no
    /// permissions.
    package var session: PolicySet?

    package init(identity: PolicySet, permissionsBoundary: PolicySet? = nil, session: PolicySet? = nil) {
        self.identity = identity
        self.permissionsBoundary = permissionsBoundary
        self.session = session
    }

    /// The empty set, for callers that cannot have policies, such as an account's root.
    package static let none = CallerPolicies(identity: PolicySet([]))

    /// Evaluates a request as AWS does (iam.md section 4).
    ///
    /// - Parameter resourcePolicy: The resource's policy, or the trust policy when a role is being assumed.
    /// - Parameter context: Queried only for the keys that policies name in conditions and variables.
    package func decide(_ request: AccessRequest, resourcePolicy: Policy? = nil, context: RequestContext) -> Decision {
        decideForEachTagVariant(request, resourcePolicy: resourcePolicy, context: context).decision
    }

    /// - Parameter context: Must not return ``ContextValue/tagCaseVariants(_:)``.
    func decideOnce(_ request: AccessRequest, resourcePolicy: Policy?, _ steps: StepBudget, context: RequestContext)
        -> Decision
    {
        if request.action.requiresNoPermission { return .allowed(by: .noPermissionRequired) }
        let matches = self.policyMatches(on: request, resourcePolicy, steps) { steps.value(of: $0, in: context) }
        // A Deny may be among the statements that were not evaluated.
        guard !steps.isExhausted else { return .tooCostly }
        if let denial = denyingStatement(matches, resourcePolicy) { return .explicitlyDenied(by: denial) }
        if let kind = matches.missingAllow(
            for: request, requiresDelegation: resourcePolicy?.use.requiresDelegation == true)
        {
            return .implicitlyDenied(lacking: kind)
        }
        return .allowed(by: grant(matches, resourcePolicy))
    }

    private func policyMatches(
        on request: AccessRequest, _ resourcePolicy: Policy?, _ steps: StepBudget, _ context: RequestContext
    ) -> PolicyMatches {
        PolicyMatches(
            identity: identity.matchingStatements(on: request, context, steps),
            boundary: permissionsBoundary?.matchingStatements(on: request, context, steps),
            session: session?.matchingStatements(on: request, context, steps),
            resource: resourcePolicy?.matchingStatements(
                on: request, hasBoundary: permissionsBoundary != nil, context, steps) ?? StatementMatches())
    }

    /// Returns a matching Deny statement, preferring the caller's policies to the resource's.
    private func denyingStatement(_ matches: PolicyMatches, _ resourcePolicy: Policy?) -> StatementReference? {
        if let position = matches.identity.denial {
            return StatementReference(.identity, position, in: identity.policies)
        }
        if let position = matches.boundary?.denial, let permissionsBoundary {
            return StatementReference(.permissionsBoundary, position, in: permissionsBoundary.policies)
        }
        if let position = matches.session?.denial, let session {
            return StatementReference(.session, position, in: session.policies)
        }
        if let position = matches.resource.denial, let resourcePolicy {
            return StatementReference(.resource, position, in: [resourcePolicy])
        }
        return nil
    }

    /// Returns the grant to report for a request that has every Allow that it needs.
    private func grant(_ matches: PolicyMatches, _ resourcePolicy: Policy?) -> Decision.Grant {
        if let position = matches.identity.grant?.place, !matches.isCallerLimited {
            return .statement(StatementReference(.identity, position, in: identity.policies))
        }
        if let position = matches.resource.grant?.place, let resourcePolicy {
            return .statement(StatementReference(.resource, position, in: [resourcePolicy]))
        }
        return .root
    }
}
