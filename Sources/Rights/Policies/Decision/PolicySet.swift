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
        var findings = StatementMatches()
        index.forEach(candidateFor: request) { place in
            findings.evaluate(
                policies[place.policy].statements[place.statement], at: place, request, hasBoundary: false, context,
                steps)
            return findings.denial == nil && !steps.isExhausted
        }
        return findings
    }
}

extension Policy {
    /// Evaluates a resource policy. It is a single document, so a linear scan suffices.
    func matchingStatements(
        on request: AccessRequest, hasBoundary: Bool, _ context: RequestContext, _ steps: StepBudget
    ) -> StatementMatches {
        var findings = StatementMatches()
        for number in statements.indices {
            findings.evaluate(
                statements[number], at: StatementPosition(policy: 0, statement: number), request,
                hasBoundary: hasBoundary, context, steps)
            if findings.denial != nil { break }
        }
        return findings
    }
}

/// The decisive statements that the policies of one kind have for a request.
struct StatementMatches {
    /// A statement that denies the request.
    private(set) var denial: StatementPosition?
    /// The Allow statement whose principal matches the caller most specifically.
    private(set) var grant: (place: StatementPosition, match: PrincipalMatch)?

    mutating func evaluate(
        _ statement: Statement, at place: StatementPosition, _ request: AccessRequest, hasBoundary: Bool,
        _ context: RequestContext, _ steps: StepBudget
    ) {
        // No grant is more specific than one to the caller itself.
        if statement.isAllow, grant?.match == .caller { return }
        guard case .applies(let match) = statement.applicability(to: request, hasBoundary: hasBoundary, context, steps)
        else { return }
        if !statement.isAllow {
            denial = place
        } else if grant.map({ $0.match < match }) ?? true {
            grant = (place, match)
        }
    }
}
