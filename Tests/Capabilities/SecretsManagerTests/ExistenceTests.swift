import Identities
import Testing

@testable import APISupport
@testable import SecretsManagerSupport

@Suite("Hiding whether a secret exists", .timeLimit(.minutes(5)))
struct ExistenceTests {
    /// Each policy denies its caller both secrets in ``ids``.
    static let policies = [
        nil, Document.of(Document.statement(on: "arn:aws:secretsmanager:*:*:secret:other-??????")),
        Document.of(
            Document.statement(),
            Document.statement("Deny", ["*"], on: "arn:aws:secretsmanager:*:*:secret:??????-??????")),
        Document.of(
            Document.statement(),
            Document.statement(
                "Deny", ["*"], if: #"{"ArnLike":{"secretsmanager:SecretId":"arn:aws:secretsmanager:*:*:secret:*"}}"#)),
        Document.of(Document.statement(if: #"{"StringEquals":{"aws:ResourceTag/team":"mine"}}"#)),
    ]

    /// Pairs of an existing and a missing secret, with names of equal length.
    static let ids = [
        ("hidden", "absent"),
        (
            "arn:aws:secretsmanager:us-east-1:123456789012:secret:hidden",
            "arn:aws:secretsmanager:us-east-1:123456789012:secret:absent"
        ),
        (
            "arn:aws:secretsmanager:us-east-1:123456789012:secret:hidden-zzzzzz",
            "arn:aws:secretsmanager:us-east-1:123456789012:secret:absent-zzzzzz"
        ),
    ]

    @Test(arguments: policies.indices)
    func `a forbidden secret looks like a missing one in every operation`(_ number: Int) async throws {
        let service = try TestService()
        _ = try await service.makeSecret("hidden", ["Tags": [["Key": "team", "Value": "theirs"]]])
        let user = try await service.makeUser("u", policy: Self.policies[number])
        for (operation, members) in AccessTests.operations + [("DeleteSecret", ["ForceDeleteWithoutRecovery": true])] {
            for (present, missing) in Self.ids {
                let answers = try await [present, missing].asyncMap { id in
                    try await service.call(operation, members.merging(["SecretId": id]) { $1 }, as: user)
                }
                #expect(answers[0].refusal.type == "AccessDeniedException", "\(operation) of \(present)")
                #expect(
                    answers[0].body.split(separator: "hidden") == answers[1].body.split(separator: "absent"),
                    "\(operation)")
            }
        }
        let reading = Document.statement(["secretsmanager:BatchGetSecretValue"])
        try await service.changeIdentities { try $0.putInlinePolicy("q", Document.of(reading), on: .user("u")) }
        let batch = try await service.call("BatchGetSecretValue", ["SecretIdList": ["hidden", "absent"]], as: user)
        let errors = batch.list("Errors").compactMap { $0["Message"] as? String }
        try #require(errors.count == 2)
        #expect(errors[0].split(separator: "hidden") == errors[1].split(separator: "absent"))
    }

    @Test func `a secret's own policy does not reveal that it exists`() async throws {
        let service = try TestService()
        try await service.create("hidden")
        try await service.attach(Document.of(Document.statement("Deny", principal: #""*""#)), to: "hidden")
        let user = try await service.makeUser("u")
        let answers = try await ["hidden", "absent"].asyncMap {
            try await service.call("GetSecretValue", ["SecretId": $0], as: user)
        }
        #expect(answers[0].refusal.type == "AccessDeniedException")
        #expect(answers[0].body.split(separator: "hidden") == answers[1].body.split(separator: "absent"))
    }

    @Test func `another account's secrets are hidden by default`() async throws {
        let service = try TestService()
        try await service.makeAccount(TestService.otherAccount)
        try await service.create("hidden")
        let user = try await service.makeUser("u", policy: Document.everything, in: TestService.otherAccount)
        for (present, missing) in Self.ids.dropFirst() {
            let answers = try await [present, missing].asyncMap {
                try await service.call("DescribeSecret", ["SecretId": $0], as: user)
            }
            #expect(answers[0].refusal.type == "AccessDeniedException")
            #expect(answers[0].body.split(separator: "hidden") == answers[1].body.split(separator: "absent"))
        }
    }

    @Test func `a caller who may access a secret learns that it is missing`() async throws {
        let service = try TestService()
        let user = try await service.makeUser(
            "u",
            policy: Document.of(
                Document.statement(on: "arn:aws:secretsmanager:us-east-1:123456789012:secret:absent-??????")))
        for id in Self.ids.map(\.1) {
            #expect(try await service.call("DescribeSecret", ["SecretId": id], as: user).refusal == .notFound)
        }
        let elsewhere = "arn:aws:secretsmanager:eu-west-1:123456789012:secret:absent-abcdef"
        #expect(
            try await service.call("DescribeSecret", ["SecretId": elsewhere], as: user).refusal.type
                == "AccessDeniedException")
        let gone = try await service.call(
            "DeleteSecret", ["SecretId": "absent", "ForceDeleteWithoutRecovery": true], as: user)
        #expect(gone.status == 200 && gone.string("Name") == "absent")
    }
}

extension Array {
    fileprivate func asyncMap<Output>(_ transform: (Element) async throws -> Output) async rethrows -> [Output] {
        var result: [Output] = []
        for element in self { result.append(try await transform(element)) }
        return result
    }
}
