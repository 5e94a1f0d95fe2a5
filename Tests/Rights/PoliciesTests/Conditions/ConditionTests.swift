import Testing

@testable import Policies

/// Condition operators and their rules (iam.md section 3).
struct ConditionTests {
    /// Returns whether a request with `values` satisfies the `Condition` element `json`.
    static func isMet(_ json: String, _ values: [String: ContextValue]) throws -> Bool {
        let policy = try Policy(Example.document(Example.statement(condition: json)), for: .identity)
        return policy.statements[0].conditions.allSatisfy { $0.isMet(context(values)) }
    }

    private static func isMet(_ name: String, _ values: String, _ found: ContextValue?) throws -> Bool {
        try isMet(#"{"\#(name)":{"aws:Key":\#(values)}}"#, found.map { ["aws:Key": $0] } ?? [:])
    }

    // MARK: Values

    /// For each operator: the policy's values, request values that match, and request values that do not. The negated
    /// operators reuse these rows.
    private static let rows: [(name: String, values: String, matching: [ContextValue], others: [ContextValue])] = [
        ("StringEquals", #"["a*c","é"]"#, ["a*c", "é"], ["abc", "A*C", "a*", "", "e\u{301}"]),
        ("StringEqualsIgnoreCase", #"["Straße","x"]"#, ["STRASSE", "strasse", "Straße", "X"], ["Strase", "xx", ""]),
        ("StringLike", #"["a*c","?"]"#, ["ac", "abc", "x", "é"], ["ABC", "abcd", "", "xx"]),
        ("NumericEquals", #"["10",2.5]"#, ["10", "10.0", "1e1", "2.5"], ["11", "-10"]),
        ("NumericLessThan", "10", ["9.99", "-11"], ["10", "11"]),
        ("NumericLessThanEquals", "10", ["9", "10"], ["10.01"]),
        ("NumericGreaterThan", "10", ["10.5", "11"], ["10", "9"]),
        ("NumericGreaterThanEquals", "10", ["10", "11"], ["9"]),
        (
            "DateEquals", #""2026-12-23T01:40:00Z""#,
            [.time(millisecondsSince1970: 1_797_990_000_000), "2026-12-23T02:40:00+01:00", "1797990000"],
            ["2026-12-23"]
        ),
        (
            "DateLessThan", #""2026-12-23""#, ["2026-12-22T23:59:59Z", .time(millisecondsSince1970: 0)],
            ["2026-12-23", "2027-01-01"]
        ),
        ("DateLessThanEquals", #""2026-12-23""#, ["2026-12-23", "2026-12-22"], ["2026-12-23T00:00:01Z"]),
        ("DateGreaterThan", #""2026-12-23""#, ["2026-12-23T00:00:00.001Z"], ["2026-12-23", "2026-12-22"]),
        ("DateGreaterThanEquals", "1797984000", ["2026-12-23", "2027-01-01"], ["2026-12-22"]),
        ("Bool", #""TRUE""#, ["true", "True"], ["false"]),
        ("Bool", "false", ["false"], ["true"]),
        ("BinaryEquals", #"["aGk=","QQ=="]"#, ["hi", "A"], ["aGk=", "", "h"]),
        (
            "IpAddress", #"["10.0.0.0/8","2001:db8::/32","192.0.2.7"]"#,
            ["10.255.0.1", "2001:db8:ffff::1", "192.0.2.7", "::ffff:10.0.0.1"],
            ["11.0.0.0", "2001:db9::", "192.0.2.8", "nowhere"]
        ),
        ("IpAddress", #""::/0""#, ["::1", "2001:db8::1"], ["10.0.0.1"]),
        ("IpAddress", #""0.0.0.0/0""#, ["10.0.0.1"], ["::1"]),
        (
            "ArnLike", #"["arn:aws:iam::*:role/app/*","arn:aws:s3:::bucket"]"#,
            ["arn:aws:iam::123456789012:role/app/x:y/z", "arn:aws:s3:::bucket"],
            ["arn:aws:iam::1:2:role/app/x", "arn:AWS:iam::1:role/app/x", "arn:aws:iam::1:role/App/x", "role/app/x", ""]
        ),
        ("ArnEquals", #""arn:aws:iam::*:role/?""#, ["arn:aws:iam::1:role/a"], ["arn:aws:iam::1:role/ab"]),
        ("ArnLike", #""*""#, ["arn:aws:iam::1:role/a"], []),
    ]

    @Test(arguments: rows.indices)
    func `each operator compares values of its type`(_ number: Int) throws {
        let (name, values, matching, others) = Self.rows[number]
        for value in matching { #expect(try Self.isMet(name, values, value), "\(name) \(values) and \(value)") }
        for value in others { #expect(try !Self.isMet(name, values, value), "\(name) \(values) and \(value)") }
    }

    private static let negations = [
        "StringEquals": "StringNotEquals", "StringEqualsIgnoreCase": "StringNotEqualsIgnoreCase",
        "StringLike": "StringNotLike",
        "NumericEquals": "NumericNotEquals", "DateEquals": "DateNotEquals", "IpAddress": "NotIpAddress",
        "ArnEquals": "ArnNotEquals",
        "ArnLike": "ArnNotLike",
    ]

    @Test(arguments: rows.indices)
    func `a negated operator holds only if no value matches`(_ number: Int) throws {
        let (name, values, matching, others) = Self.rows[number]
        guard let negation = Self.negations[name] else { return }
        for value in matching {
            #expect(try !Self.isMet(negation, values, value), "\(negation) \(values) and \(value)")
        }
        for value in others { #expect(try Self.isMet(negation, values, value), "\(negation) \(values) and \(value)") }
    }

    @Test(arguments: ["NumericEquals", "NumericNotEquals", "DateEquals", "DateNotEquals", "DateLessThan", "Bool"])
    func `an unparsable request value satisfies no operator`(_ name: String) throws {
        for value: ContextValue in ["", "x", "0x10", "inf", "2026-13-01", "12 "] {
            #expect(try !Self.isMet(name, name == "Bool" ? #""true""# : "5", value), "\(value)")
        }
    }

    // MARK: Absent keys and several values

    private static let all = [
        "StringEquals", "StringNotEquals", "StringEqualsIgnoreCase", "StringNotEqualsIgnoreCase", "StringLike",
        "StringNotLike", "NumericEquals",
        "NumericNotEquals", "NumericLessThan", "NumericLessThanEquals", "NumericGreaterThan",
        "NumericGreaterThanEquals", "DateEquals",
        "DateNotEquals",
        "DateLessThan", "DateLessThanEquals", "DateGreaterThan", "DateGreaterThanEquals", "Bool", "BinaryEquals",
        "IpAddress", "NotIpAddress",
        "ArnEquals",
        "ArnLike", "ArnNotEquals", "ArnNotLike",
    ]

    /// Returns a value that the operator can parse.
    private static func value(for name: String) -> String {
        name == "Bool"
            ? "true"
            : name.contains("Ip")
                ? #""10.0.0.1""#
                : name.hasPrefix("Arn") ? #""arn:aws:s3:::b""# : name == "BinaryEquals" ? #""QQ==""# : "5"
    }

    @Test(arguments: all)
    func `the result for an absent key depends only on the operator`(_ name: String) throws {
        let value = Self.value(for: name)
        #expect(try Self.isMet(name, value, nil) == name.contains("Not"))
        #expect(try Self.isMet(name + "IfExists", value, nil))
        #expect(try Self.isMet("ForAllValues:" + name, value, nil))
        #expect(try !Self.isMet("ForAnyValue:" + name, value, nil))
        #expect(try Self.isMet("ForAnyValue:" + name + "IfExists", value, nil))
        #expect(try Self.isMet("ForAllValues:" + name, value, []), "an empty list")
        #expect(try !Self.isMet("ForAnyValue:" + name, value, []), "an empty list")
    }

    @Test(arguments: [
        ("StringEquals", ["a"], false), ("StringNotEquals", ["x"], false), ("StringEqualsIfExists", ["a"], false),
        ("ForAllValues:StringEquals", ["a", "b"], true), ("ForAllValues:StringEquals", ["a", "x"], false),
        ("ForAnyValue:StringEquals", ["x", "a"], true),
        ("ForAnyValue:StringEquals", ["x", "y"], false), ("ForAllValues:StringNotEquals", ["x", "y"], true),
        ("ForAllValues:StringNotEquals", ["x", "a"], false),
        ("ForAnyValue:StringNotEquals", ["a", "x"], true), ("ForAnyValue:StringNotEquals", ["a", "b"], false),
        ("forallvalues:stringlikeifexists", ["a"], true),
    ])
    func `a multivalued key needs a set operator`(name: String, found: [String], isMet: Bool) throws {
        #expect(try Self.isMet(name, #"["a","b"]"#, .texts(found)) == isMet)
    }

    @Test func `a set operator treats a single value as a list of one`() throws {
        #expect(try Self.isMet("ForAllValues:StringEquals", #""a""#, "a"))
        #expect(try Self.isMet("ForAnyValue:StringEquals", #""a""#, "a"))
        #expect(try !Self.isMet("ForAllValues:StringEquals", #""a""#, "b"))
    }

    @Test(arguments: [
        (#""true""#, true, false), ("false", false, true), (#"["true","false"]"#, true, true), ("[]", false, false),
    ])
    func `Null tests whether the key is absent`(values: String, whenAbsent: Bool, whenPresent: Bool) throws {
        #expect(try Self.isMet("Null", values, nil) == whenAbsent)
        #expect(try Self.isMet("Null", values, "") == whenPresent)
        #expect(try Self.isMet("Null", values, []) == whenPresent)
    }

    @Test func `operators and keys are combined with AND, values with OR`() throws {
        let json = #"{"StringEquals":{"aws:a":["1","2"],"aws:b":"3"},"Bool":{"aws:c":"true"}}"#
        #expect(try Self.isMet(json, ["aws:a": "2", "aws:b": "3", "aws:c": "true"]))
        #expect(try !Self.isMet(json, ["aws:a": "2", "aws:b": "4", "aws:c": "true"]))
        #expect(try !Self.isMet(json, ["aws:a": "2", "aws:b": "3", "aws:c": "false"]))
        #expect(try !Self.isMet(json, ["aws:a": "3", "aws:b": "3", "aws:c": "true"]))
    }

    @Test func `condition keys and tag names are case-insensitive`() throws {
        #expect(try Self.isMet(#"{"StringEquals":{"AWS:PRINCIPALTAG/Team":"a"}}"#, ["aws:PrincipalTag/team": "a"]))
        #expect(
            try Self.isMet(#"{"StringEquals":{"secretsmanager:ResourceTag/Team":"a"}}"#, ["aws:ResourceTag/team": "a"]))
        #expect(try Self.isMet(#"{"StringEquals":{"Aws:UserId":"a"}}"#, ["aws:userid": "a"]))
        #expect(try !Self.isMet(#"{"StringEquals":{"aws:PrincipalTag/team":"a"}}"#, ["aws:RequestTag/team": "a"]))
    }
}
