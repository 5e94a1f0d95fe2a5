import Testing

@testable import Policies

/// Policy variables (iam.md section 3.5), and the points on which sources disagree (section 3.6).
struct VariableTests {
    private static func isMet(_ name: String, _ value: String, _ found: String, _ values: [String: ContextValue]) throws
        -> Bool
    {
        try ConditionTests.isMet(
            #"{"\#(name)":{"aws:Key":"\#(value)"}}"#, values.merging(["aws:Key": .text(found)]) { $1 })
    }

    @Test(arguments: [
        ("${aws:username}", "ann", true), ("${aws:username}", "${aws:username}", false),
        ("a-${aws:username}-z", "a-ann-z", true),
        ("a-${aws:username}-z", "a-ann-y", false), ("${aws:username}${aws:username}", "annann", true),
        ("${ aws:username }", "ann", true),
        ("${aws:none, 'bob'}", "bob", true), ("${aws:username, 'bob'}", "ann", true),
        ("${aws:username,'bob'}", "bob", false),
        ("${aws:none,''}", "", true),
        ("${aws:none}", "", false), ("${aws:none, bob}", "bob", false), ("${}", "", false),
        ("${aws:TagKeys}", "a", false),
        ("${*}${?}${$}", "*?$", true), ("${*}", "x", false), ("$", "$", true),
        ("${aws:username", "${aws:username", true), ("$aws", "$aws", true),
        ("${AWS:UserName}", "ann", true), ("${aws:CurrentTime}", "1000", true),
    ])
    func `a variable is replaced by its value`(value: String, found: String, isMet: Bool) throws {
        let values: [String: ContextValue] = [
            "aws:username": "ann", "aws:TagKeys": ["a"], "aws:CurrentTime": .time(millisecondsSince1970: 1_000_999),
        ]
        for name in ["StringEquals", "StringLike", "StringEqualsIgnoreCase"] {
            #expect(try Self.isMet(name, value, found, values) == isMet, "\(name)")
        }
    }

    @Test(arguments: [
        ("a/${aws:username}/*", "a/*/x", true), ("a/${aws:username}/*", "a/ann/x", false),
        ("*/${aws:username}", "x/*", true),
        ("*/${aws:username}", "x/ann", false),
        ("?${aws:username}*${aws:PrincipalTag/t}", "x*-?", true),
        ("?${aws:username}*${aws:PrincipalTag/t}", "x*-a", false),
        ("${aws:username}*${aws:PrincipalTag/t}", "*-?", true), ("${aws:username}*${aws:PrincipalTag/t}", "a-?", false),
    ])
    func `wildcards in a variable's value are literal`(value: String, found: String, isMet: Bool) throws {
        #expect(try Self.isMet("StringLike", value, found, ["aws:username": "*", "aws:PrincipalTag/t": "?"]) == isMet)
    }

    @Test func `documents of version 2008-10-17 have no variables`() throws {
        let statement = Example.statement(
            principal: #""*""#, resource: #""arn:aws:s3:::${aws:username}""#,
            condition: #"{"StringEquals":{"aws:userid":"${aws:username}"}}"#)
        let values = context(["aws:username": "ann", "aws:userid": "ann"])
        let literal = context(["aws:username": "ann", "aws:userid": "${aws:username}"])
        for (version, bucket, context, isAllowed) in [
            ("2012-10-17", "ann", values, true), ("2012-10-17", "${aws:username}", values, false),
            ("2008-10-17", "ann", values, false),
            ("2008-10-17", "${aws:username}", literal, true),
        ] {
            let policy = try Policy(Example.document(statement, version: version), for: .resource)
            let request = Example.request(
                on: try #require(ResourceName(arn: "arn:aws:s3:::\(bucket)", owner: Example.account)))
            #expect(
                CallerPolicies.none.decide(request, resourcePolicy: policy, context: context).isAllowed == isAllowed,
                "\(version) \(bucket)")
        }
    }

    // MARK: Section 3.6

    @Test(arguments: ["StringNotEquals", "StringNotEqualsIgnoreCase", "StringNotLike", "ArnNotEquals", "ArnNotLike"])
    func `a negated operator holds against a variable without a value`(_ name: String) throws {
        #expect(try Self.isMet(name, "${aws:none}", "arn:aws:s3:::b", [:]))
        #expect(try !Self.isMet(name.replacing("Not", with: ""), "${aws:none}", "arn:aws:s3:::b", [:]))
    }

    @Test func `a malformed ARN in the request matches no ARN`() throws {
        #expect(try Self.isMet("ArnNotLike", "arn:aws:s3:::*", "arn:aws:s3", [:]))
        #expect(try Self.isMet("ArnNotEquals", "arn:*:*:*:*:*", "", [:]))
    }

    @Test(arguments: [
        (#"{"ArnLike":{"aws:SourceArn":"arn:aws:s3"}}"#),
        (#"{"ArnNotLike":{"aws:SourceArn":["arn:aws:s3:::a","bucket"]}}"#),
        (#"{"IpAddress":{"aws:SourceIp":"10.0.0.0/33"}}"#), (#"{"NotIpAddress":{"aws:SourceIp":"10.0.0"}}"#),
        (#"{"Bool":{"aws:SecureTransport":"${aws:SecureTransport}"}}"#),
        (#"{"NumericLessThan":{"aws:MultiFactorAuthAge":"1h"}}"#),
        (#"{"DateLessThan":{"aws:CurrentTime":"tomorrow"}}"#), (#"{"Null":{"aws:userid":"maybe"}}"#),
        (#"{"BinaryEquals":{"aws:userid":"a"}}"#),
    ])
    func `values that an operator cannot parse are refused in new documents`(_ condition: String) throws {
        let document = Example.document(Example.statement(condition: condition))
        let error = #expect(throws: PolicyError.self) { try Policy(document, for: .identity) }
        #expect(error?.rule == .invalidConditionValue)
        // In an already stored document, such values match nothing.
        let policy = try Policy(stored: document, for: .identity)
        let values = context([
            "aws:SourceArn": "arn:aws:s3:::b", "aws:SourceIp": "10.0.0.1", "aws:SecureTransport": "true",
            "aws:userid": "a",
        ])
        #expect(policy.statements[0].conditions.allSatisfy { $0.isMet(values) } == condition.contains("Not"))
    }
}
