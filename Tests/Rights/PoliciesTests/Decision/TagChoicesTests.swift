import Testing

@testable import Policies

/// Tags whose keys differ only in case.
struct TagChoicesTests {
    private static let request = Example.request(
        Example.user, Action("secretsmanager:GetSecretValue"), on: Example.secret)

    private static func policies(_ statements: [(effect: String, condition: String)]) throws -> CallerPolicies {
        let texts = statements.map {
            #"{"Effect":"\#($0.effect)","Action":"*","Resource":"*","Condition":\#($0.condition)}"#
        }
        let document = #"{"Version":"2012-10-17","Statement":[\#(texts.joined(separator: ","))]}"#
        return CallerPolicies(identity: PolicySet([try Policy(document, for: .identity)]))
    }

    @Test(arguments: [
        ("aws:ResourceTag/k", "StringEquals", ["a", "b"], true),
        ("aws:ResourceTag/k", "StringEquals", ["b", "a"], false),
        ("aws:ResourceTag/k", "StringNotEquals", ["b", "a"], false),
        ("aws:ResourceTag/k", "StringNotEquals", ["b", "c"], true),
        ("aws:RequestTag/k", "StringEquals", ["a", "b"], false),
        ("aws:RequestTag/k", "StringEquals", ["a", "a"], true),
    ])
    func `an Allow on a tag with several spellings considers all their values`(
        key: String, comparison: String, values: [String], isAllowed: Bool
    ) throws {
        let policies = try Self.policies([("Allow", #"{"\#(comparison)":{"\#(key)":"a"}}"#)])
        #expect(policies.decide(Self.request) { _ in ContextValue(tagValues: values) }.isAllowed == isAllowed)
    }

    @Test func `a Deny matches any combination of spellings, and the explanation shows it`() throws {
        let policies = try Self.policies([
            ("Allow", #"{"Null":{"aws:ResourceTag/k":"false"}}"#),
            ("Deny", #"{"StringEquals":{"aws:ResourceTag/k":"b","aws:RequestTag/l":"c"}}"#),
        ])
        let explanation = policies.explain(Self.request) { _ in .tagCaseVariants(["a", "b", "c"]) }
        #expect(!explanation.decision.isAllowed && explanation.statements.allSatisfy { $0.failedCondition == nil })
        #expect(policies.decide(Self.request) { _ in .tagCaseVariants(["a", "b"]) }.isAllowed)
    }

    @Test func `a request with too many combinations is refused`() throws {
        let policies = try Self.policies([("Allow", #"{"StringLike":{"aws:RequestTag/k":"*"}}"#)])
        func isAllowed(_ count: Int) -> Bool {
            policies.decide(Self.request) { _ in .tagCaseVariants((0..<count).map { "\($0)" }) }.isAllowed
        }
        #expect(isAllowed(TagChoices.countMax) && !isAllowed(TagChoices.countMax + 1) && !isAllowed(4_000))
    }
}
