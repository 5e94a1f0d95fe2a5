import Testing

@testable import Policies

struct StepBudgetTests {
    private static func decide(_ effect: String, _ comparison: String, _ patterns: [String], on texts: [String]) throws
        -> Decision
    {
        let condition = #"{"\#(comparison)":{"aws:TagKeys":\#(patterns)}}"#
        let allowance = effect == "Deny" ? [Example.statement()] : []
        let document = Example.document(
            (allowance + [Example.statement(effect, condition: condition)]).joined(separator: ","))
        let policies = CallerPolicies(identity: PolicySet([try Policy(stored: document, for: .identity)]))
        return policies.decide(Example.request(), context: context(["aws:TagKeys": .texts(texts)]))
    }

    private static let costly = (0..<300).map { "*\(String(repeating: "a", count: 20))b\($0)*" }
    private static let long = [String](repeating: String(repeating: "a", count: 128), count: 50)

    /// An aborted comparison fails, and a Deny or a negation could turn that failure into an Allow.
    @Test(arguments: [("Deny", "ForAnyValue:StringLike"), ("Allow", "ForAllValues:StringNotLike")])
    func `a decision that exceeds the step budget is denied`(effect: String, comparison: String) throws {
        #expect(try Self.decide(effect, comparison, Self.costly, on: ["short"]).isAllowed)
        #expect(try Self.decide(effect, comparison, Self.costly, on: Self.long) == .tooCostly)
    }

    @Test func `non-ASCII case folding counts toward the budget`() throws {
        let texts = [String](repeating: String(repeating: "é", count: 128), count: 50)
        #expect(
            try Self.decide("Deny", "ForAnyValue:StringEqualsIgnoreCase", (0..<10).map { "é\($0)" }, on: texts)
                == .tooCostly)
    }

    @Test(arguments: ["StringEquals", "StringLike", "StringEqualsIgnoreCase"])
    func `fifty tags and a hundred typical patterns fit the budget`(comparison: String) throws {
        let patterns = (0..<100).map { "*department-\($0)/*" }
        let texts = (0..<50).map { "example.org/cost-centre-\($0)" }
        #expect(try Self.decide("Deny", "ForAnyValue:\(comparison)", patterns, on: texts).isAllowed)
    }
}
