import Testing

@testable import APISupport
@testable import SecretsManagerSupport

@Suite("Calls that need several permissions", .timeLimit(.minutes(5)))
struct AdditionalPermissionsTests {
    private static let function = "arn:aws:lambda:us-east-1:123456789012:function:f"
    private static let token = "00000000-0000-0000-0000-000000000001"

    /// The call, the additional action that it needs, and the resource that the refusal names.
    static let rows: [(operation: String, members: [String: any Sendable], action: String, resource: String?)] = [
        (
            "CreateSecret", ["Name": "n", "ClientRequestToken": token, "Tags": [["Key": "k", "Value": "v"]]],
            "secretsmanager:TagResource", "n"
        ),
        (
            "CreateSecret", ["Name": "n", "ClientRequestToken": token, "AddReplicaRegions": [["Region": "eu-west-1"]]],
            "secretsmanager:ReplicateSecretToRegions", "n"
        ),
        ("BatchGetSecretValue", ["Filters": [filter("name", ["s"])]], "secretsmanager:ListSecrets", nil),
        (
            "ValidateResourcePolicy", ["SecretId": "s", "ResourcePolicy": ResourcePolicyTests.plain],
            "secretsmanager:PutResourcePolicy", "s"
        ),
        (
            "ValidateResourcePolicy", ["ResourcePolicy": ResourcePolicyTests.plain], "secretsmanager:PutResourcePolicy",
            nil
        ),
        (
            "RotateSecret", ["SecretId": "s", "ClientRequestToken": token, "RotationLambdaARN": function],
            "lambda:InvokeFunction", function
        ),
        (
            "AssociateCrossAccountReplica",
            [
                "SecretId": "s",
                "CrossAccountReplicaARN": "arn:aws:secretsmanager:us-east-1:210987654321:secret:r-abcdef",
                "ReplicationRoleARN": "arn:aws:iam::123456789012:role/r",
            ],
            "iam:PassRole", "arn:aws:iam::123456789012:role/r"
        ),
    ]

    @Test(arguments: rows.indices)
    func `a call is refused without its additional permission`(_ row: Int) async throws {
        let (operation, members, action, resource) = Self.rows[row]
        let service = try TestService()
        try await service.create("s")
        let without = try await service.makeUser("u", policy: Document.of(Document.statement([action], not: true)))
        #expect(
            try await service.call(operation, members, as: without).refusal
                == .denied(
                    "arn:aws:iam::123456789012:user/u", action, on: resource,
                    "because no identity-based policy allows the \(action) action"))
        let with = try await service.makeUser("w", policy: Document.of(Document.statement(["*"])))
        #expect(try await service.call(operation, members, as: with).isDeniedToCaller == false)
    }

    @Test func `creating a secret without tags or replicas needs only one permission`() async throws {
        let service = try TestService()
        let user = try await service.makeUser(
            "u", policy: Document.of(Document.statement(["secretsmanager:CreateSecret"])))
        for (number, more) in ([[:], ["Tags": [String]()]] as [[String: any Sendable]]).enumerated() {
            let members = ["Name": "n\(number)", "ClientRequestToken": newToken()] as [String: any Sendable]
            #expect(try await service.call("CreateSecret", members.merging(more) { $1 }, as: user).status == 200)
        }
    }

    @Test func `a batch returns the readable values and an error for each of the others`() async throws {
        let service = try TestService()
        for name in ["a", "b"] { try await service.create(name, name) }
        let policy = Document.of(
            Document.statement(["secretsmanager:BatchGetSecretValue", "secretsmanager:ListSecrets"]),
            Document.statement(["secretsmanager:GetSecretValue"], on: "arn:aws:secretsmanager:*:*:secret:a-??????"))
        let user = try await service.makeUser("u", policy: policy)
        let byIDs = try await service.call("BatchGetSecretValue", ["SecretIdList": ["a", "b", "c"]], as: user)
        #expect(byIDs.list("SecretValues").map { $0["SecretString"] as? String } == ["a"])
        #expect(
            byIDs.list("Errors").map { $0["ErrorCode"] as? String } == [
                "AccessDeniedException", "AccessDeniedException",
            ])
        let reason = "because no identity-based policy allows the secretsmanager:GetSecretValue action"
        #expect(
            byIDs.list("Errors").map { $0["Message"] as? String }
                == ["b", "c"].map {
                    TestRefusal.denied(
                        "arn:aws:iam::123456789012:user/u", "secretsmanager:GetSecretValue", on: $0, reason
                    ).message
                })
        let byFilter = try await service.call(
            "BatchGetSecretValue", ["Filters": [filter("name", ["a", "b"])]], as: user)
        #expect(byFilter.list("SecretValues").count == 1 && byFilter.list("Errors").count == 1)
    }
}

extension TestAnswer {
    /// Whether the caller was denied. The same error code is also used when Secrets Manager may not invoke a function.
    var isDeniedToCaller: Bool {
        refusal.type == "AccessDeniedException" && !body.contains("Secrets Manager cannot invoke")
    }
}
