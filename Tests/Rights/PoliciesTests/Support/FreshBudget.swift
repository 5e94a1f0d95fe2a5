@testable import Policies

// Overloads that evaluate parts of a decision, each with its own unlimited step budget.

extension Pattern {
    func matches(_ text: Span<UInt8>, _ context: RequestContext) -> Bool { matches(text, context, StepBudget(.max)) }
}

extension Condition {
    func isMet(_ context: RequestContext) -> Bool { isMet(context, StepBudget(.max)) }
}

extension Statement {
    func applicability(to request: AccessRequest, hasBoundary: Bool, _ context: RequestContext) -> Applicability {
        applicability(to: request, hasBoundary: hasBoundary, context, StepBudget(.max))
    }
}

extension PolicySet {
    func findings(on request: AccessRequest, _ context: RequestContext) -> StatementMatches {
        matchingStatements(on: request, context, StepBudget(.max))
    }
}
