/// An indexed set of policies of one kind, such as all those of a user and its groups. Built when they change, and
/// queried on every request.
///
/// A class, so that passing it on copies one reference.
package final class PolicySet: Sendable {
    package let policies: [Policy]
    private let index: StatementIndex

    package init(_ policies: [Policy]) {
        self.policies = policies
        index = StatementIndex(policies)
    }

    func matchingStatements(on request: AccessRequest, _ context: RequestContext, _ steps: StepBudget)
        -> StatementMatches
    {
        var matches = StatementMatches()
        index.forEach(candidateFor: request) { position in
            matches.evaluate(
                policies[position.policyIndex].statements[position.statementIndex], at: position, request,
                hasBoundary: false, context,
                steps)
            return matches.denial == nil && !steps.isExhausted
        }
        return matches
    }
}

extension Policy {
    /// Evaluates a resource policy. It is a single document, so a linear scan suffices.
    func matchingStatements(
        on request: AccessRequest, hasBoundary: Bool, _ context: RequestContext, _ steps: StepBudget
    ) -> StatementMatches {
        var matches = StatementMatches()
        for number in statements.indices {
            matches.evaluate(
                statements[number], at: StatementPosition(policyIndex: 0, statementIndex: number), request,
                hasBoundary: hasBoundary, context, steps)
            if matches.denial != nil { break }
        }
        return matches
    }
}

/// The decisive statements that the policies of one kind have for a request.
struct StatementMatches {
    /// A statement that denies the request.
    private(set) var denial: StatementPosition?
    /// The Allow statement whose principal matches the caller most specifically.
    private(set) var grant: (place: StatementPosition, match: PrincipalMatch)?

    mutating func evaluate(
        _ statement: Statement, at position: StatementPosition, _ request: AccessRequest, hasBoundary: Bool,
        _ context: RequestContext, _ steps: StepBudget
    ) {
        // No grant is more specific than one to the caller itself.
        if statement.isAllow, grant?.match == .caller { return }
        guard case .applies(let match) = statement.applicability(to: request, hasBoundary: hasBoundary, context, steps)
        else { return }
        if !statement.isAllow {
            denial = position
        } else if grant.map({ $0.match < match }) ?? true {
            grant = (position, match)
        }
    }
}
