import Identities
import Testing

@testable import APISupport
@testable import SecretsManagerSupport

@Suite("Session policies", .timeLimit(.minutes(5)))
struct SessionPolicyTests {
    private let service: TestService
    private let user: TestCaller
    private let role: String

    init() async throws {
        service = try TestService()
        user = try await service.user("alice", policy: policy("sts:AssumeRole", "sts:TagSession"))
        role = try await service.role(
            "app", trust: trust(TestService.account, ["sts:AssumeRole", "sts:TagSession"]),
            policy: policy("secretsmanager:*"))
    }

    private func parameters(_ more: [String: String]) -> [String: String] {
        ["RoleArn": role, "RoleSessionName": "s1"].merging(more) { $1 }
    }

    @Test func `a session policy restricts permissions and grants none`() async throws {
        try await service.create("a", "value")
        try await service.create("b", "value")
        let arn = "arn:aws:secretsmanager:us-east-1:123456789012:secret:a-*"
        let session = try await user.session(
            "AssumeRole", parameters(["Policy": policy("secretsmanager:GetSecretValue", "sts:AssumeRole", on: arn)]))
        #expect(try await session.read("a").status == 200)
        let refusal = try await session.read("b").refusal
        #expect(
            refusal.message?.hasSuffix("because no session policy allows the secretsmanager:GetSecretValue action")
                == true, "\(refusal)")
    }

    @Test func `managed session policies also apply`() async throws {
        try await service.create("a", "value")
        let arn = try await service.changeIdentities { identities in
            try identities.createPolicy(
                "list", document: policy("secretsmanager:ListSecrets"), id: "ANPAAAAAAAAAAAAAAAAAA", at: 0
            ).identity.arn
        }
        let session = try await user.session("AssumeRole", parameters(["PolicyArns.member.1.arn": arn]))
        #expect(try await session.read("a").refusal.type == "AccessDeniedException")
        let refused = try await user.call("AssumeRole", parameters(["PolicyArns.member.1.arn": arn + "s"]))
        #expect(refused.error.type == "MalformedPolicyDocument")
        let many = Dictionary(uniqueKeysWithValues: (1...11).map { ("PolicyArns.member.\($0).arn", arn) })
        #expect(
            try await user.call("AssumeRole", parameters(many)).error
                == TestRefusal(
                    type: "ValidationError",
                    message:
                        "The limit of ARNs for the PolicyArns parameter was exceeded. 10 ARNs can be requested at most in an API request."
                ))
    }

    @Test func `malformed policy documents are refused`() async throws {
        let cases = [
            (
                #"{"Version":"2012-10-17","Statement":{"Effect":"Allow","Resource":"*"}}"#,
                "Missing required field Action"
            ),
            (policy("s3:GetObject", on: "arn:aws:s3"), "The following resources are invalid : arn:aws:s3"),
            ("{", nil),
        ]
        for (document, message) in cases {
            let error = try await user.call("AssumeRole", parameters(["Policy": document])).error
            #expect(
                error.status == 400 && error.type == "MalformedPolicyDocument"
                    && (message == nil || error.message == message), "\(error)")
        }
        let long = try await user.call("AssumeRole", parameters(["Policy": String(repeating: "secret", count: 342)]))
            .error
        #expect(
            long.type == "ValidationError" && long.message?.contains("less than or equal to 2048") == true
                && long.message?.contains(String(repeating: "secret", count: 342)) == true)
    }

    @Test func `a session too large for its token is refused`() async throws {
        var many: [String: String] = [:]
        for number in 1...50 {
            many["Tags.member.\(number).Key"] = "key-\(number)"
            many["Tags.member.\(number).Value"] = String(repeating: "v", count: 100)
        }
        let error = try await user.call("AssumeRole", parameters(many)).error
        #expect(error.status == 400 && error.type == "PackedPolicyTooLarge", "\(error)")
        let text = try #require(error.message)
        #expect(text.hasPrefix("Serialized token too large for session. Token size of "), "\(text)")
        #expect(text.hasSuffix(" bytes exceeds the maximum allowed limit of 4096 bytes."))
    }
}
