import Glibc
import Testing

@testable import Policies

/// Tests which actions and resources a statement matches (iam.md sections 2.1 to 2.5).
struct ActionAndResourceTests {
    /// Returns whether a policy's only statement applies to a request. The document is parsed as stored, so it may
    /// contain values that a new document may not.
    private static func applicability(
        _ members: String, _ action: String, on resource: ResourceName = Example.secret, use: PolicyUse = .identity,
        _ values: [String: ContextValue] = [:]
    ) throws -> Applicability {
        let principal = use.hasPrincipals ? #""Principal":"*","# : ""
        let policy = try Policy(stored: Example.document("{\"Effect\":\"Allow\",\(principal)\(members)}"), for: use)
        return policy.statements[0].applicability(
            to: Example.request(Example.user, Action(action), on: resource), hasBoundary: false, context(values))
    }

    @Test(arguments: [
        ("*", "s3:GetObject", true), ("s3:*", "s3:GetObject", true), ("s3:*", "s3x:GetObject", false),
        ("S3:getOBJECT", "s3:GetObject", true),
        ("s3:GetObject", "S3:GETOBJECT", true), ("s3:Get*", "s3:GetObject", true), ("s3:Get*", "s3:PutObject", false),
        ("s3:*Object", "s3:GetObject", true),
        ("s3:*Object", "s3:GetObjectAcl", false), ("s3:G?tObject", "s3:GetObject", true),
        ("s3:?GetObject", "s3:GetObject", false),
        ("s3:GetObject", "s3:GetObjectAcl", false),
        // A pattern whose action name is empty or contains whitespace never matches.
        ("s3:", "s3:", false), ("s3:", "s3:GetObject", false), ("s3:Get Object", "s3:Get Object", false),
        ("s3:* ", "s3:a ", false),
        ("s3:\\t*", "s3:\ta", false),
    ])
    func `actions are matched case-insensitively`(pattern: String, action: String, isMatch: Bool) throws {
        let resource = #""Resource":"*""#
        #expect(
            try Self.applicability(#""Action":"\#(pattern)",\#(resource)"#, action)
                == (isMatch ? .applies(.caller) : .actionMismatch))
        #expect(
            try Self.applicability(#""NotAction":["\#(pattern)"],\#(resource)"#, action)
                == (isMatch ? .actionMismatch : .applies(.caller)))
        #expect(
            try Self.applicability(#""Action":["x:y","\#(pattern)"],\#(resource)"#, action)
                == (isMatch ? .applies(.caller) : .actionMismatch))
    }

    @Test(arguments: [
        ("*", true), (Example.secretARN, true),
        ("arn:aws:secretsmanager:eu-north-1:123456789012:secret:prod/db", false),
        ("arn:aws:secretsmanager:eu-north-1:123456789012:secret:prod/db-??????", true),
        ("arn:aws:secretsmanager:eu-north-1:123456789012:secret:prod/*", true),
        ("arn:aws:secretsmanager:eu-north-1:123456789012:secret:Prod/*", false),
        ("ARN:aws:secretsmanager:eu-north-1:123456789012:secret:prod/*", false),
        ("arn:AWS:secretsManager:EU-north-1:123456789012:secret:prod/*", true),
        ("arn:aws:secretsmanager:*:*:secret:*", true),
        ("arn:*:secretsmanager:eu-*-1:1234567890??:*", true),
        ("arn:aws:secretsmanager:eu-north-1:*", true), ("arn:aws:secretsmanager:eu-*:secret:prod/db-AbC123", false),
        ("arn:aws:s3:*:*:*", false),
        ("arn:aws:secretsmanager:eu-north-1:123456789012:secret", false),
        ("arn:aws:secretsmanager::123456789012:secret:*", false),
    ])
    func `ARN fields are matched separately`(pattern: String, isMatch: Bool) throws {
        #expect(
            try Self.applicability(#""Action":"*","Resource":"\#(pattern)""#, "a:b")
                == (isMatch ? .applies(.caller) : .resourceMismatch))
        #expect(
            try Self.applicability(#""Action":"*","NotResource":"\#(pattern)""#, "a:b")
                == (isMatch ? .resourceMismatch : .applies(.caller)))
    }

    @Test func `a request ARN's partition, service and region are case-insensitive`() throws {
        let secret = Example.resource("arn:AWS:SecretsManager:EU-north-1:123456789012:secret:prod/db-AbC123")
        #expect(secret == Example.secret)
        #expect(secret.account == Example.account)
        for text in ["", "*", "secret", "arn:aws:s3", "arn:aws:iam::1", "urn:aws:s3:::b"] {
            #expect(ResourceName(arn: text) == nil, "\(text)")
        }
        #expect(ResourceName(arn: "arn:aws:s3:::b", owner: "1")?.account == "1")
    }

    /// Section 2.3: a short ARN matches differently in identity and session policies than in resource policies.
    @Test(arguments: [
        ("arn:aws:secretsmanager", true, false), ("arn:aws:secretsmanager:eu-north-1", true, false),
        ("arn:aws:secretsmanager:*", true, true),
        ("arn:aws:secretsmanager:*:123456789012", true, true), ("arn:aws:secretsmanager:eu-*:123456789012", true, true),
        ("arn:aws:s3:*", false, false),
    ])
    func `a short ARN matches according to the policy type`(
        pattern: String, isIdentityMatch: Bool, isResourceMatch: Bool
    ) throws {
        for (use, isMatch) in [
            (.identity, isIdentityMatch), (.session, isIdentityMatch), (.resource, isResourceMatch),
            (.key, isResourceMatch),
        ] as [(PolicyUse, Bool)] {
            let result = try Self.applicability(#""Action":"*","Resource":"\#(pattern)""#, "a:b", use: use)
            #expect(
                result == (isMatch ? .applies(use.hasPrincipals ? .everyone : .caller) : .resourceMismatch), "\(use)")
        }
        _ = try Policy(Example.document(Example.statement(resource: "\"\(pattern)\"")), for: .identity)
    }

    /// Section 2.4.
    @Test func `actions without a resource match only the plain wildcard`() throws {
        let any = ResourceName.any(in: Example.account)
        for (members, isMatch) in [
            (#""Resource":"*""#, true), (#""Resource":"arn:aws:secretsmanager:*:*:*""#, false),
            (#""Resource":"arn:*:*:*:*:*""#, false),
            (#""NotResource":"\#(Example.secretARN)""#, true), (#""NotResource":"*""#, false),
            (#""NotResource":["arn:aws:s3:::b","*"]"#, false),
        ] {
            let result = try Self.applicability(#""Action":"*",\#(members)"#, "secretsmanager:ListSecrets", on: any)
            #expect(result == (isMatch ? .applies(.caller) : .resourceMismatch), "\(members)")
        }
    }

    /// Section 2.2.
    @Test func `a variable without a value matches nothing, in NotResource too`() throws {
        let pattern = "arn:aws:secretsmanager:*:*:secret:${aws:PrincipalTag/team}/*"
        let values: [String: ContextValue] = ["aws:PrincipalTag/team": "prod"]
        #expect(try Self.applicability(#""Action":"*","Resource":"\#(pattern)""#, "a:b", values) == .applies(.caller))
        #expect(try Self.applicability(#""Action":"*","Resource":"\#(pattern)""#, "a:b") == .resourceMismatch)
        #expect(
            try Self.applicability(
                #""Action":"*","NotResource":"\#(pattern)""#, "a:b", ["aws:PrincipalTag/team": "test"])
                == .applies(.caller))
        #expect(
            try Self.applicability(#""Action":"*","NotResource":"\#(pattern)""#, "a:b", values) == .resourceMismatch)
        #expect(try Self.applicability(#""Action":"*","NotResource":"\#(pattern)""#, "a:b") == .resourceMismatch)
        #expect(
            try Self.applicability(#""Action":"*","NotResource":["arn:aws:s3:::b","\#(pattern)"]"#, "a:b")
                == .resourceMismatch)
        // Variables are substituted only in the last field.
        let account = "arn:aws:secretsmanager:*:${aws:PrincipalAccount}:secret:*"
        #expect(
            try Self.applicability(
                #""Action":"*","Resource":"\#(account)""#, "a:b", ["aws:PrincipalAccount": "123456789012"])
                == .resourceMismatch)
    }

    /// Measures this thread's processor time, to which other tests and processes do not add.
    private func processorTime(of work: () -> Void) -> Duration {
        func now() -> Duration {
            var time = timespec()
            clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
            return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
        }
        let start = now()
        work()
        return now() - start
    }

    @Test(.timeLimit(.minutes(5)))
    func `worst-case wildcards finish quickly`() throws {
        // Each pattern is tried and fails at every position of the name. The limit allows for a debug build, which is
        // about 50 times slower than the release build that is benchmarked.
        let name = String(repeating: "a", count: 512)
        let secret = Example.resource("arn:aws:secretsmanager:eu-north-1:123456789012:secret:\(name)-AbC123")
        let pattern = #""arn:aws:secretsmanager:*:*:*"# + String(repeating: "a", count: 250) + #"b*""#
        let list = Array(repeating: pattern, count: 20_000 / pattern.count).joined(separator: ",")
        let policy = try Policy(
            Example.document(Example.statement(principal: #""*""#, resource: "[\(list)]")), for: .resource)
        let request = Example.request(on: secret)
        let time = processorTime {
            #expect(!CallerPolicies.none.decide(request, resourcePolicy: policy) { _ in nil }.isAllowed)
        }
        #expect(time < .milliseconds(1_000))
        // The pattern has 1,024 stars, but the matcher backtracks only to the most recent one.
        let stars = Pattern((String(repeating: "*a", count: 1_023) + "*b").utf8, .wildcards)
        #expect(!stars.matches(String(repeating: "a", count: 2_048).utf8.span) { _ in nil })
    }
}
