import Access
import Testing

@testable import APISupport
@testable import SecretsManagerSupport

@Suite("Secrets of another account", .timeLimit(.minutes(5)))
struct OtherAccountTests {
    private let service: TestService
    private let user: RequestSigner

    init() async throws {
        service = try TestService()
        try await service.makeAccount(TestService.otherAccount)
        user = try await service.makeUser(
            "u", policy: Document.of(Document.statement(["*"])), in: TestService.otherAccount)
    }

    /// Creates a secret whose policy allows the whole other account.
    private func share(_ name: String, _ more: [String: any Sendable] = [:]) async throws -> String {
        let arn = try await service.makeSecret(name, more)
        try await service.attach(
            Document.of(Document.statement(principal: #"{"AWS":"arn:aws:iam::210987654321:root"}"#)), to: name)
        return arn
    }

    @Test func `the default key allows everything except access to the value`() async throws {
        let refusal = TestRefusal.request(
            "You can't access a secret from a different AWS account if you encrypt the secret with the default KMS service key."
        )
        for (number, key) in [nil, "", "alias/aws/secretsmanager"].enumerated() {
            let arn = try await share("s\(number)", key.map { ["KmsKeyId": $0] } ?? [:])
            let put = ["SecretId": arn, "SecretString": "v", "ClientRequestToken": newToken()]
            #expect(try await service.call("GetSecretValue", ["SecretId": arn], as: user).refusal == refusal)
            #expect(try await service.call("PutSecretValue", put, as: user).refusal == refusal)
            #expect(try await service.call("UpdateSecret", put, as: user).refusal == refusal)
            // Switching to another key does not give access to the value either.
            let rekey = ["SecretId": arn, "KmsKeyId": "alias/shared", "ClientRequestToken": newToken()]
            #expect(try await service.call("UpdateSecret", rekey, as: user).refusal == refusal)
            let batch = try await service.call("BatchGetSecretValue", ["SecretIdList": [arn]], as: user)
            #expect(batch.list("Errors").map { $0["Message"] as? String } == [refusal.message])
            #expect(try await service.stages("s\(number)").count == 1)
            #expect(try await service.ok("DescribeSecret", ["SecretId": arn]).json["LastAccessedDate"] == nil)
            let operations: [(String, [String: any Sendable])] = [
                ("DescribeSecret", [:]), ("ListSecretVersionIds", [:]), ("GetResourcePolicy", [:]),
                ("TagResource", ["Tags": [["Key": "k", "Value": "v"]]]),
                ("UntagResource", ["TagKeys": ["k"]]),
                ("UpdateSecret", ["Description": "d", "ClientRequestToken": newToken()]),
                ("DeleteSecret", [:]), ("RestoreSecret", [:]),
                ("DeleteSecret", ["ForceDeleteWithoutRecovery": true]),
            ]
            for (operation, members) in operations {
                let answer = try await service.call(operation, members.merging(["SecretId": arn]) { $1 }, as: user)
                #expect(answer.status == 200, "\(operation): \(answer.body)")
            }
            #expect(try await service.call("DescribeSecret", ["SecretId": arn]).refusal == .notFound)
        }
    }

    @Test func `values under a customer key can be read and written across accounts`() async throws {
        try await service.makeKey("alias/shared")
        let arn = try await share("s", ["KmsKeyId": "alias/shared"])
        for _ in 0..<3 {
            #expect(
                try await service.call("GetSecretValue", ["SecretId": arn], as: user).string("SecretString") == "value")
        }
        let put = ["SecretId": arn, "SecretString": "theirs", "ClientRequestToken": newToken()]
        #expect(try await service.call("PutSecretValue", put, as: user).status == 200)
        #expect(try await service.ok("GetSecretValue", ["SecretId": "s"]).string("SecretString") == "theirs")
        #expect(
            try await service.call("GetSecretValue", ["SecretId": arn], as: user).string("SecretString") == "theirs")
        // The key is checked on every read.
        try await service.ok("UpdateSecret", ["SecretId": "s", "KmsKeyId": "", "ClientRequestToken": newToken()])
        #expect(
            try await service.call("GetSecretValue", ["SecretId": arn], as: user).refusal.type
                == "InvalidRequestException")
    }

    @Test func `names and lists refer only to the caller's own account`() async throws {
        _ = try await share("s")
        #expect(try await service.call("DescribeSecret", ["SecretId": "s"], as: user).refusal == .notFound)
        #expect(try await service.call("ListSecrets", [:], as: user).list("SecretList").isEmpty)
        let made = try await service.call(
            "CreateSecret", ["Name": "s", "SecretString": "mine", "ClientRequestToken": newToken()], as: user)
        #expect(made.string("ARN")?.contains(":210987654321:secret:s-") == true)
        #expect(try await service.call("GetSecretValue", ["SecretId": "s"], as: user).string("SecretString") == "mine")
        #expect(try await service.ok("GetSecretValue", ["SecretId": "s"]).string("SecretString") == "value")
    }
}
