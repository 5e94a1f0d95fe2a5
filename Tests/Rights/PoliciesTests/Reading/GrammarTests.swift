import Testing

@testable import Policies

/// Tests the policy grammar (iam.md section 1) and AWS's messages for invalid documents (iam-api.md 6.4, 7.1, 10.2;
/// behaviour 3.16).
struct GrammarTests {
    /// Returns a statement that is valid for `use`, with `changes` applied. A nil value removes the member.
    private static func statement(_ use: PolicyUse, _ changes: [String: String?] = [:]) -> String {
        var members = ["Effect": #""Allow""#, "Action": #""secretsmanager:GetSecretValue""#, "Resource": #""*""#]
        if use.hasPrincipals { members["Principal"] = #"{"AWS":"123456789012"}"# }
        if use == .trust {
            members["Action"] = #""sts:AssumeRole""#
            members["Resource"] = nil
        }
        for (name, value) in changes { members[name] = value }
        return "{\(members.sorted { $0.key < $1.key }.map { "\"\($0.key)\":\($0.value)" }.joined(separator: ","))}"
    }

    private static func document(_ use: PolicyUse, _ changes: [String: String?] = [:]) -> String {
        Example.document(statement(use, changes))
    }

    private static func brokenRule(_ read: () throws -> Policy) -> PolicyError.Rule? {
        do { _ = try read() } catch { return (error as? PolicyError)?.rule }
        return nil
    }

    private static let uses: [PolicyUse] = [.identity, .session, .resource, .key, .trust]

    @Test(arguments: uses)
    func `a valid document is accepted`(_ use: PolicyUse) throws {
        for (changes, version) in [
            ([:], nil), (["Sid": #""One1""#], nil), (["Sid": #""""#], nil), (["Effect": #""Deny""#], nil),
            (
                [
                    "Condition":
                        #"{"StringEquals":{"aws:SourceVpc":["a","b"]},"ForAnyValue:StringLikeIfExists":{"aws:TagKeys":"x"},"Null":{"aws:a":true}}"#
                ], nil
            ),
            (["Condition": "{}"], nil), ([:], "Id"),
        ] as [([String: String?], String?)] {
            let id = version.map { #""\#($0)":"mine","# } ?? ""
            _ = try Policy(
                " {\(id)\"Version\":\"2012-10-17\",\n\"Statement\":\t\(Self.statement(use, changes))}\r\n", for: use)
        }
        #expect(try Policy(Example.document(Self.statement(use), Self.statement(use)), for: use).statements.count == 2)
    }

    // MARK: Errors in all policy types

    @Test(arguments: uses)
    func `a structural error is refused, even in a stored document`(_ use: PolicyUse) {
        for (json, rule) in [
            ("[]", .malformed(.statement)), (#"{"Version":"2012-10-17"}"#, .missing(.statement)),
            (#"{"Version":"2012-10-17","Statement":[]}"#, .missing(.statement)),
            (#"{"Version":"2012-10-17","Statement":"x"}"#, .malformed(.statement)),
            (#"{"Version":"2012-10-17","Statement":["x"]}"#, .malformed(.statement)),
            (#"{"Version":"2012-10-18","Statement":[]}"#, .malformed(.version)),
            (#"{"Version":20121017,"Statement":[]}"#, .malformed(.version)),
            (#"{"Colour":1,"Statement":[]}"#, .unknownElement), (#"{"Id":1,"Statement":[]}"#, .malformed(.id)),
            (Self.document(use, ["Effect": #""allow""#]), .malformed(.effect)),
            (Self.document(use, ["Effect": nil]), .missing(.effect)),
            (Self.document(use, ["Colour": #""blue""#]), .unknownElement),
            (Self.document(use, ["Sid": "1"]), .malformed(.sid)),
            (Self.document(use, ["NotAction": #""*""#]), .contradiction(.action)),
            (Self.document(use, ["Action": "[]"]), .malformed(.action)),
            (Self.document(use, ["Resource": #""*""#, "NotResource": #""*""#]), .contradiction(.resource)),
            (Self.document(use, ["Action": #"["sts:AssumeRole",["x"]]"#]), .malformed(.action)),
            (Self.document(use, ["Condition": "[]"]), .malformed(.condition)),
            (Self.document(use, ["Condition": #"{"StringEqual":{"aws:a":"b"}}"#]), .malformed(.condition)),
            (Self.document(use, ["Condition": #"{"StringEquals":{}}"#]), .malformed(.condition)),
            (Self.document(use, ["Condition": #"{"StringEquals":{"aws:a":null}}"#]), .malformed(.condition)),
            (Self.document(use, ["Condition": #"{"StringEquals":{"":"a"}}"#]), .malformed(.condition)),
            (Self.document(use, ["Condition": #"{"NullIfExists":{"aws:a":"true"}}"#]), .malformed(.condition)),
            (Self.document(use, ["Condition": #"{"ForAnyValue:Null":{"aws:a":"true"}}"#]), .malformed(.condition)),
            (
                Self.document(use, ["Condition": #"{"ForSomeValues:StringEquals":{"aws:a":"b"}}"#]),
                .malformed(.condition)
            ),
        ] as [(String, PolicyError.Rule)] {
            let new = Self.brokenRule { try Policy(json, for: use) }
            let stored = Self.brokenRule { try Policy(stored: json, for: use) }
            #expect(new == rule && stored == rule, "\(json)")
        }
        for json in [
            "", "x", "{", Self.document(use) + "x", Self.document(use, ["Action": #""a:b","Action":"a:c""#]),
            "{\"Statement\":\(String(repeating: "[", count: 50))",
        ] {
            let error = #expect(throws: PolicyError.self, "\(json)") { try Policy(json, for: use) }
            guard case .notJSON? = error?.rule else {
                Issue.record("\(json): \(String(describing: error))")
                continue
            }
        }
    }

    @Test(arguments: uses)
    func `a document that can still be evaluated is refused only when new, not when stored`(_ use: PolicyUse) throws {
        let statements = Array(repeating: Self.statement(use, ["Effect": #""Deny""#]), count: 101).joined(
            separator: ",")
        let values = Array(repeating: #""sts:AssumeRole""#, count: 501).joined(separator: ",")
        for (json, rule) in [
            (Example.document(statements), .limitExceeded(.statements)),
            (Self.document(use, ["Action": "[\(values)]"]), .limitExceeded(.values)),
            (Self.document(use, ["Condition": "{\"StringEquals\":{\"aws:a\":\"\u{20AC}\"}}"]), .forbiddenCharacter),
            (
                Self.document(
                    use, ["Condition": #"{"StringLike":{"aws:a":"\#(String(repeating: "*a", count: 1_025))"}}"#]),
                .limitExceeded(.patternBytes)
            ),
            (
                Example.document(Self.statement(use, ["Sid": #""A""#]), Self.statement(use, ["Sid": #""A""#])),
                .duplicateSid
            ),
            (Self.document(use, ["Action": nil]), .missing(.action)),
        ] as [(String, PolicyError.Rule)] {
            if use == .key, rule == .missing(.action) {
                // KMS stores such a statement, which has no effect (kms-api.md 7.2).
                _ = try Policy(json, for: use)
            } else {
                let broken = Self.brokenRule { try Policy(json, for: use) }
                #expect(broken == rule)
            }
            _ = try Policy(stored: json, for: use)
        }
    }

    @Test func `an overlong document is refused without being parsed`() throws {
        for (use, characterCountMax) in [(PolicyUse.resource, 20_480), (.identity, 131_072), (.trust, 131_072)] {
            let document = Self.document(use)
            _ = try Policy(document + String(repeating: " ", count: characterCountMax - document.count), for: use)
            #expect(throws: PolicyError(.tooLong(characterCountMax: characterCountMax), in: use)) {
                try Policy(String(repeating: "x", count: characterCountMax + 1), for: use)
            }
        }
    }

    // MARK: Error messages

    @Test(
        arguments: [
            (["Principal": #""*""#], "Policy document should not specify a principal."),
            (["NotPrincipal": #""*""#], "Policy document should not specify a principal."),
            (
                ["Sid": #""a b""#],
                #"Syntax errors in policy. Statement 1: "a b" is not valid. Sid must be a string of letters and digits."#
            ),
            (["Effect": #""Maybe""#], #"Syntax errors in policy. Statement 1: Effect must be "Allow" or "Deny"."#),
            (["Action": nil], "Policy statement must contain actions."),
            (["Resource": nil], "Policy statement must contain resources."),
            (["Resource": #""secret""#], #"Resource secret must be in ARN format or "*"."#),
            (["Resource": #""arn:aws:s*:::b""#], #"Resource arn:aws:s*:::b must be in ARN format or "*"."#),
            (["Resource": #""arn:b:c:d:e:f:g:h""#], #"Partition "b" is not valid for resource "arn:b:c:d:e:f:g:h"."#),
            (
                ["Action": #""GetSecretValue""#],
                "Actions/Conditions must be prefaced by a vendor, e.g., iam, sdb, ec2, etc."
            ),
            (
                ["Condition": #"{"StringEquals":{"a":"b"}}"#],
                "Actions/Conditions must be prefaced by a vendor, e.g., iam, sdb, ec2, etc."
            ),
            (["Action": #""a:b:c""#], "Actions/Condition can contain only one colon."),
            (["Action": #""a a:b""#], "Vendor a a is not valid"),
            (["Action": #""s3*:b""#], "Vendor s3* is not valid"),
            (
                ["Action": #""s3:""#],
                #"Syntax errors in policy. Statement 1: "s3:" is not valid. Action must be one or more strings of the form service:action."#
            ),
            // With several errors, the one that AWS checks first is reported.
            (["Resource": nil, "Action": #""a:b:c""#], "Actions/Condition can contain only one colon."),
            (["Resource": #""x""#, "Action": nil], "Policy statement must contain actions."),
            (["Action": #""Get""#, "Resource": #""x""#], #"Resource x must be in ARN format or "*"."#),
            (["Principal": #""*""#, "Action": nil], "Policy document should not specify a principal."),
        ] as [([String: String?], String)])
    func `identity policies are refused with IAM's messages`(changes: [String: String?], message: String) {
        let error = #expect(throws: PolicyError.self) { try Policy(Self.document(.identity, changes), for: .identity) }
        #expect(error?.message == message)
    }

    @Test func `identity policies require version 2012-10-17`() throws {
        for text in [
            #"{"Statement":\#(Self.statement(.identity))}"#,
            Example.document(Self.statement(.identity), version: "2008-10-17"),
        ] {
            let error = #expect(throws: PolicyError.self) { try Policy(text, for: .identity) }
            #expect(error?.message == "Policy document must be version 2012-10-17 or greater.")
            _ = try Policy(text, for: .session)
        }
        for use in [PolicyUse.resource, .key, .trust] {
            _ = try Policy(Example.document(Self.statement(use), version: "2008-10-17"), for: use)
        }
    }

    @Test(
        arguments: [
            (["Principal": nil], "Missing required field Principal"),
            (["Principal": nil, "Action": nil], "Missing required field Principal"),
            (["Resource": #""*""#], "Has prohibited field Resource"),
            (["Action": #""sts:*""#], "AssumeRole policy may only specify STS AssumeRole actions."),
            (["Action": #""sts:assumerole""#], "AssumeRole policy may only specify STS AssumeRole actions."),
            (["Action": #"["sts:AssumeRole","s3"]"#], "AssumeRole policy may only specify STS AssumeRole actions."),
            (
                ["Action": nil, "NotAction": #""sts:AssumeRole""#],
                "AssumeRole policy may only specify STS AssumeRole actions."
            ),
            (
                ["Principal": #"{"AWS":"arn:aws:iam::123456789012:group/g"}"#],
                #"Invalid principal in policy: "AWS":"arn:aws:iam::123456789012:group/g""#
            ),
        ] as [([String: String?], String)])
    func `trust policies are refused with IAM's messages`(changes: [String: String?], message: String) {
        let error = #expect(throws: PolicyError.self) { try Policy(Self.document(.trust, changes), for: .trust) }
        #expect(error?.message == message)
    }

    @Test func `a trust policy may name every action for assuming a role`() throws {
        let actions =
            #"["sts:AssumeRole","sts:AssumeRoleWithWebIdentity","sts:AssumeRoleWithSAML","sts:TagSession","sts:SetSourceIdentity"]"#
        _ = try Policy(
            Self.document(.trust, ["Action": actions, "Principal": #"{"Service":"ec2.amazonaws.com"}"#]), for: .trust)
        #expect(throws: PolicyError.self) { try Policy("x", for: .trust) }
        #expect(PolicyError(.missing(.statement), in: .trust).message == "Policy has no statements")
    }

    @Test(
        arguments: [
            (["Action": nil], "Missing required field Action"),
            (["Resource": #""arn:aws:s3""#], "The following resources are invalid : arn:aws:s3"),
        ] as [([String: String?], String)])
    func `session policies are refused with STS's messages`(changes: [String: String?], message: String) {
        let error = #expect(throws: PolicyError.self) { try Policy(Self.document(.session, changes), for: .session) }
        #expect(error?.message == message)
    }

    @Test(
        arguments: [
            ["Principal": nil], ["NotPrincipal": #"{"AWS":"123456789012"}"#],
            ["Principal": nil, "NotPrincipal": #"{"AWS":"123456789012"}"#],
            ["Principal": #""123456789012""#], ["Principal": "{}"], ["Principal": #"{"Aws":"123456789012"}"#],
            ["Principal": #"{"AWS":[]}"#],
            ["Principal": #"{"AWS":5}"#],
            ["Principal": #"{"Service":"*"}"#], ["Action": #""secretsmanager:""#], ["Action": #""secrets*:Get""#],
            ["Resource": #""secret""#],
            ["Resource": #""arn:aws:secretsmanager:us-east-1""#],
            ["Resource": #""arn:aws:secrets*:us-east-1:1:secret:x""#],
            ["Sid": #""with blank""#],
        ] as [[String: String?]])
    func `secret policies are refused with Secrets Manager's message`(_ changes: [String: String?]) {
        let error = #expect(throws: PolicyError.self) { try Policy(Self.document(.resource, changes), for: .resource) }
        #expect(error?.message.hasPrefix("This resource policy contains a syntax error. Statement 1: ") == true)
    }

    @Test(arguments: [
        "arn:aws:iam::123456789012:user/*", "arn:aws:iam::123456789012:user/", "arn:aws:iam::1234:root",
        "arn:aws:iam::123456789012:group/g", "root",
        "12345678901", "arn:aws:s3::123456789012:root", "arn:aws:iam:us-east-1:123456789012:root", "AIDAEXAMPLE",
        "arn:aws:sts::123456789012:root",
    ])
    func `an invalid principal has its own message`(_ principal: String) throws {
        let document = Self.document(.resource, ["Principal": "{\"AWS\":\"\(principal)\"}"])
        let error = #expect(throws: PolicyError.self) { try Policy(document, for: .resource) }
        #expect(error?.message == "This resource policy contains an unsupported principal.")
        _ = try Policy(stored: document, for: .resource)
    }

    @Test func `errors quote only the start of a long value`() {
        let error = #expect(throws: PolicyError.self) {
            try Policy(
                Self.document(.identity, ["Resource": "\"\(String(repeating: "x", count: 2_000))\""]), for: .identity)
        }
        #expect(error?.message == "Resource \(String(repeating: "x", count: 100))... must be in ARN format or \"*\".")
    }
}
