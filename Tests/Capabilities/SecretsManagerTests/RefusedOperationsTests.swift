import Testing

@testable import APISupport
@testable import SecretsManagerSupport

@Suite("Refusals of rotation and replication, and replicas in other accounts", .timeLimit(.minutes(5)))
struct RefusedOperationsTests {
    static let lambda = "arn:aws:lambda:us-east-1:123456789012:function:f"
    static let replica = "arn:aws:secretsmanager:us-east-1:210987654321:secret:s-abcdef"

    /// Each operation, with the other parameters that it requires.
    static let operations: [(name: String, members: [String: any Sendable])] = [
        ("AssociateCrossAccountReplica", ["CrossAccountReplicaARN": replica]),
        ("DisassociateCrossAccountReplica", ["CrossAccountReplicaARN": replica]),
    ]

    @Test(arguments: operations.indices)
    func `the primary is checked before its replica`(_ row: Int) async throws {
        let (name, members) = Self.operations[row]
        let service = try TestService()
        try await service.create("s")
        func refusal(of id: String) async throws -> TestRefusal {
            try await service.call(name, members.merging(["SecretId": id]) { $1 }).refusal
        }
        #expect(
            try await refusal(of: "s")
                == .request("CrossAccountReplicaARN names no cross-account replica of this secret."))
        #expect(try await refusal(of: "none") == .notFound)
        #expect(try await refusal(of: "in valid") == .invalidName)
        #expect(
            try await service.call(name, members).refusal.message?.contains(
                "Value null at 'secretId' failed to satisfy") == true)
        try await service.ok("DeleteSecret", ["SecretId": "s"])
        #expect(try await refusal(of: "s") == .markedForDeletion)
    }

    static let refusals: [(String, [String: any Sendable], TestRefusal)] = [
        (
            "RotateSecret", ["SecretId": "none"],
            .parameter("You must provide a ClientRequestToken value. We recommend a UUID-type value.")
        ),
        (
            "RotateSecret", ["SecretId": "s", "ClientRequestToken": newToken()],
            .request("No Lambda rotation function ARN is associated with this secret.")
        ),
        (
            "RotateSecret",
            [
                "SecretId": "s", "ClientRequestToken": newToken(), "RotationLambdaARN": lambda,
                "RotationRules": ["AutomaticallyAfterDays": 1, "ScheduleExpression": "rate(4 hours)"]
                    as [String: any Sendable],
            ], .parameter("You cannot specify both rotation frequency and schedule expression together.")
        ),
        (
            "RotateSecret", ["SecretId": "s", "ClientRequestToken": newToken(), "RotationRules": ["Duration": "3h"]],
            .parameter("You must provide a schedule expression or rotation frequency when using the duration option.")
        ),
        (
            "RotateSecret",
            [
                "SecretId": "s", "ClientRequestToken": newToken(),
                "RotationRules": ["Duration": "3h", "AutomaticallyAfterDays": 9] as [String: any Sendable],
            ],
            .request("No Lambda rotation function ARN is associated with this secret.")
        ),
        (
            "RotateSecret",
            ["SecretId": "s", "ClientRequestToken": newToken(), "RotationRules": ["AutomaticallyAfterDays": 1001]],
            .validation(
                "1 validation error detected: Value '1001' at 'rotationRules.automaticallyAfterDays' failed to satisfy constraint: Member must "
                    + "have value less than or equal to 1000")
        ),
        (
            "RotateSecret", ["SecretId": "s", "ClientRequestToken": newToken(), "RotationRules": ["Duration": "xh"]],
            .validation(
                "1 validation error detected: Value 'xh' at 'rotationRules.duration' failed to satisfy constraint: Member must satisfy regular "
                    + "expression pattern: [0-9]+h")
        ),
        (
            "ReplicateSecretToRegions", ["SecretId": "s", "AddReplicaRegions": [["Region": "us-east-1"]]],
            .parameter("Invalid replica region.")
        ),
        (
            "ReplicateSecretToRegions",
            ["SecretId": "s", "AddReplicaRegions": [["Region": "eu-west-1"], ["Region": "Mars"]]],
            .validation(
                "1 validation error detected: Value 'Mars' at 'addReplicaRegions.2.member.region' failed to satisfy constraint: Member must "
                    + #"satisfy regular expression pattern: ^([a-z]+-)+\d+$"#)
        ),
        (
            "RemoveRegionsFromReplication", ["SecretId": "s", "RemoveReplicaRegions": [String]()],
            .validation(
                "1 validation error detected: Value '[]' at 'removeReplicaRegions' failed to satisfy constraint: Member must have length greater "
                    + "than or equal to 1")
        ),
        (
            "AssociateCrossAccountReplica",
            ["SecretId": "s", "CrossAccountReplicaARN": replica, "ReplicaRestriction": "Any"],
            .validation(
                "1 validation error detected: Value 'Any' at 'replicaRestriction' failed to satisfy constraint: Member must satisfy enum value "
                    + "set: [SameOrg, NoRestriction]")
        ),
    ]

    @Test(arguments: refusals.indices)
    func `invalid input gets the operation's own error`(_ row: Int) async throws {
        let (name, members, refusal) = Self.refusals[row]
        let service = try TestService()
        try await service.create("s")
        #expect(try await service.call(name, members).refusal == refusal)
    }

    @Test(arguments: [
        "f", "arn:aws:lambda:us-east-1:123456789012:function", "arn:aws:lambda:us-east-1:123456789012:function:",
        "arn:aws:lambda:us-east-1:1234:function:f", "arn:aws:lambda:eu-west-1:123456789012:function:f",
        "arn:aws:s3:us-east-1:123456789012:function:f",
        "arn:aws:lambda:us-east-1:123456789012:layer:f", "arn:aws:lambda:us-east-1:123456789012:function:f g",
        lambda + ":1:2",
    ])
    func `a rotation function needs a valid ARN`(_ arn: String) async throws {
        let service = try TestService()
        try await service.create("s")
        #expect(
            try await service.call(
                "RotateSecret", ["SecretId": "s", "ClientRequestToken": newToken(), "RotationLambdaARN": arn]
            ).refusal
                == .request(
                    "Invalid rotation Lambda ARN. Ensure the ARN matches format arn:aws:lambda:us-east-1:<account>:function:<functionName>."
                ))
    }

    // MARK: Nothing to cancel

    @Test func `cancelling absent rotation or replication behaves as in AWS`() async throws {
        let service = try TestService()
        try await service.create("s")
        let before = try await service.ok("DescribeSecret", ["SecretId": "s"])
        let arn = try #require(before.string("ARN"))
        #expect(try await service.ok("CancelRotateSecret", ["SecretId": "s"]).body == #"{"ARN":"\#(arn)","Name":"s"}"#)
        let regions = ["eu-west-1", "us-east-1"]
        #expect(
            try await service.ok("RemoveRegionsFromReplication", ["SecretId": "s", "RemoveReplicaRegions": regions])
                .body
                == #"{"ARN":"\#(arn)","ReplicationStatus":[]}"#)
        let stop = TestRefusal.parameter("Operation not permitted on a primary/standalone secret.")
        #expect(try await service.call("StopReplicationToReplica", ["SecretId": arn]).refusal == stop)
        #expect(try await service.ok("DescribeSecret", ["SecretId": "s"]).body == before.body)
        try await service.ok("DeleteSecret", ["SecretId": "s"])
        for operation in ["CancelRotateSecret", "RemoveRegionsFromReplication", "StopReplicationToReplica"] {
            func refusal(of id: String) async throws -> TestRefusal {
                try await service.call(operation, ["SecretId": id, "RemoveReplicaRegions": regions]).refusal
            }
            #expect(try await refusal(of: "s") == .markedForDeletion)
            #expect(try await refusal(of: "none") == .notFound)
            #expect(try await refusal(of: "in valid") == .invalidName)
        }
    }
}
