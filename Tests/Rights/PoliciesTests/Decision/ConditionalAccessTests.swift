import Testing

@testable import Policies

/// Tests decisions for requests whose source address, user agent and session tags are unknown.
struct ConditionalAccessTests {
    private static let inside = #"{"IpAddress":{"aws:SourceIp":"10.0.0.0/8"}}"#
    private static let curl = #"{"StringLike":{"aws:UserAgent":"curl*"}}"#

    private func evaluate(_ identity: String, boundary: String? = nil) throws -> ConditionalAccess {
        func set(_ document: String) throws -> PolicySet { PolicySet([try Policy(document, for: .identity)]) }
        let unknownKeys: Set<ConditionKey> = [.known(.sourceIP), .known(.userAgent), .principalTag("team")]
        return try CallerPolicies(identity: set(identity), permissionsBoundary: boundary.map(set))
            .conditionalAccess(
                of: Example.request(), resourcePolicy: nil, isUnknown: { unknownKeys.contains($0) },
                context: context(["aws:username": "ann"]))
    }

    @Test func `alternative Allows form one requirement, and a boundary adds another`() throws {
        let either = Example.document(
            Example.statement(condition: Self.inside), Example.statement(condition: Self.curl))
        let found = try evaluate(either, boundary: Example.document(Example.statement(condition: Self.curl)))
        let expected = [
            ["aws:SourceIp is in 10.0.0.0/8", "aws:UserAgent is like curl*"], ["aws:UserAgent is like curl*"],
        ]
        #expect(found.requiredAllows.map { $0.flatMap(\.conditions) } == expected)
    }

    @Test func `an unconditional Allow makes access certain`() throws {
        #expect(
            try evaluate(Example.document(Example.statement(condition: Self.inside), Example.statement())).isCertain)
    }

    @Test func `a known condition that fails excludes its statement`() throws {
        let condition = #"{"IpAddress":{"aws:SourceIp":"10.0.0.0/8"},"StringEquals":{"aws:username":"bob"}}"#
        #expect(try !evaluate(Example.document(Example.statement(condition: condition))).isPossible)
        #expect(
            try evaluate(Example.document(Example.statement(), Example.statement("Deny", condition: condition)))
                .isCertain)
    }

    @Test func `a resource with an unknown variable can match only if the text before it matches`() throws {
        func folder(_ start: String) -> String {
            Example.document(
                Example.statement(resource: #""arn:aws:secretsmanager:*:*:secret:\#(start)${aws:PrincipalTag/team}*""#))
        }
        #expect(try evaluate(folder("prod/")).requiredAllows.count == 1)
        #expect(try !evaluate(folder("dev/")).isPossible)
    }

    @Test(arguments: [
        (#"{"NotIpAddress":{"aws:SourceIp":["10.0.0.0/8","::1/128"]}}"#, "aws:SourceIp is in [10.0.0.0/8, ::1/128]"),
        (#"{"StringEqualsIfExists":{"aws:UserAgent":"a"}}"#, "aws:UserAgent is not a (and is present)"),
        (
            #"{"ForAnyValue:StringEquals":{"aws:UserAgent":["a","b"]}}"#,
            "every value of aws:UserAgent is not one of [a, b]"
        ),
        (#"{"Null":{"aws:PrincipalTag/team":"true"}}"#, "aws:PrincipalTag/team is present"),
    ])
    func `the condition of a Deny is negated`(condition: String, words: String) throws {
        let found = try evaluate(Example.document(Example.statement(), Example.statement("Deny", condition: condition)))
        #expect(found.isPossible && found.denials.map(\.conditions) == [[words]])
    }
}
