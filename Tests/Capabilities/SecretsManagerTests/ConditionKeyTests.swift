import Access
import Testing

@testable import APISupport
@testable import SecretsManagerSupport

@Suite("Condition keys of requests", .timeLimit(.minutes(5)))
struct ConditionKeyTests {
    private static let id = "00000000-0000-0000-0000-000000000001"
    private static let function = "arn:aws:lambda:us-east-1:123456789012:function:f"
    private static let role = "arn:aws:iam::123456789012:role/r"
    private static let create: [String: any Sendable] = ["Name": "new", "ClientRequestToken": id]
    private static let key = "arn:aws:kms:us-east-1:123456789012:key/1234abcd-12ab-34cd-56ef-1234567890ab"

    struct Row {
        let operation: String
        /// Parameters that the operation always needs.
        var needed: [String: any Sendable] = [:]
        /// Optional parameters that the condition tests; empty if every call has the tested value.
        var tested: [String: any Sendable] = [:]
        /// The operator, the key and a matching value.
        let condition: (String, String, String)
    }

    static let rows = [
        Row(operation: "CreateSecret", needed: create, condition: ("StringEquals", "secretsmanager:Name", "new")),
        Row(
            operation: "CreateSecret", needed: create, tested: ["Description": "d"],
            condition: ("StringEquals", "secretsmanager:Description", "d")),
        Row(
            operation: "CreateSecret", needed: create, tested: ["KmsKeyId": "alias/k"],
            condition: ("StringEquals", "secretsmanager:KmsKeyId", "alias/k")),
        Row(
            operation: "CreateSecret", needed: create, tested: ["KmsKeyId": "1234abcd-12ab-34cd-56ef-1234567890ab"],
            condition: ("ArnEquals", "secretsmanager:KmsKeyArn", key)),
        Row(
            operation: "CreateSecret", needed: create, tested: ["Type": "t"],
            condition: ("StringEquals", "secretsmanager:Type", "t")),
        Row(
            operation: "CreateSecret", needed: create, tested: ["AddReplicaRegions": [["Region": "eu-west-1"]]],
            condition: ("ForAnyValue:StringEquals", "secretsmanager:AddReplicaRegions", "eu-west-1")),
        Row(
            operation: "CreateSecret", needed: create, tested: ["ForceOverwriteReplicaSecret": false],
            condition: ("Bool", "secretsmanager:ForceOverwriteReplicaSecret", "false")),
        Row(
            operation: "CreateSecret", needed: create, tested: ["Tags": [["Key": "Team", "Value": "red"]]],
            condition: ("StringEquals", "aws:RequestTag/team", "red")),
        Row(
            operation: "CreateSecret", needed: create, tested: ["Tags": [["Key": "Team", "Value": "red"]]],
            condition: ("StringEquals", "aws:ResourceTag/Team", "red")),
        Row(
            operation: "CreateSecret", needed: create, tested: ["Tags": [["Key": "Team", "Value": "red"]]],
            condition: ("ForAnyValue:StringEquals", "aws:TagKeys", "Team")),
        Row(
            operation: "UpdateSecret", needed: ["ClientRequestToken": id], tested: ["Description": "d"],
            condition: ("StringLike", "secretsmanager:Description", "d*")),
        Row(
            operation: "UpdateSecret", needed: ["ClientRequestToken": id], tested: ["KmsKeyId": key],
            condition: ("ArnLike", "secretsmanager:KmsKeyArn", "arn:aws:kms:*:*:key/1234*")),
        Row(
            operation: "UpdateSecret", needed: ["ClientRequestToken": id], tested: ["Type": "t"],
            condition: ("StringEquals", "secretsmanager:Type", "t")),
        Row(
            operation: "GetSecretValue", tested: ["VersionId": id],
            condition: ("StringEquals", "secretsmanager:VersionId", id)),
        Row(
            operation: "GetSecretValue", tested: ["VersionStage": "AWSCURRENT"],
            condition: ("StringEquals", "secretsmanager:VersionStage", "AWSCURRENT")),
        Row(
            operation: "GetSecretValue", tested: ["VersionStage": "AWSCURRENT"],
            condition: ("ForAnyValue:StringEquals", "secretsmanager:VersionStage", "AWSCURRENT")),
        Row(
            operation: "UpdateSecretVersionStage", needed: ["VersionStage": "mine"],
            condition: ("StringEquals", "secretsmanager:VersionStage", "mine")),
        Row(
            operation: "DeleteSecret", tested: ["RecoveryWindowInDays": 7],
            condition: ("NumericLessThan", "secretsmanager:RecoveryWindowInDays", "8")),
        Row(
            operation: "DeleteSecret", tested: ["ForceDeleteWithoutRecovery": false],
            condition: ("Bool", "secretsmanager:ForceDeleteWithoutRecovery", "false")),
        Row(
            operation: "RotateSecret", needed: ["ClientRequestToken": id], tested: ["RotationLambdaARN": function],
            condition: ("ArnEquals", "secretsmanager:RotationLambdaARN", function)),
        Row(
            operation: "RotateSecret", needed: ["ClientRequestToken": id],
            tested: ["RotationRules": ["AutomaticallyAfterDays": 3]],
            condition: ("Bool", "secretsmanager:ModifyRotationRules", "true")),
        Row(
            operation: "RotateSecret", needed: ["ClientRequestToken": id], tested: ["RotateImmediately": false],
            condition: ("Bool", "secretsmanager:RotateImmediately", "false")),
        Row(
            operation: "RotateSecret", needed: ["ClientRequestToken": id],
            tested: ["ExternalSecretRotationRoleArn": role],
            condition: ("ArnEquals", "secretsmanager:ExternalSecretRotationRoleArn", role)),
        Row(
            operation: "ReplicateSecretToRegions", needed: ["AddReplicaRegions": [["Region": "eu-west-1"]]],
            condition: ("ForAllValues:StringEquals", "secretsmanager:AddReplicaRegions", "eu-west-1")),
        Row(
            operation: "ReplicateSecretToRegions", needed: ["AddReplicaRegions": [["Region": "eu-west-1"]]],
            tested: ["ForceOverwriteReplicaSecret": true],
            condition: ("Bool", "secretsmanager:ForceOverwriteReplicaSecret", "true")),
        Row(
            operation: "PutResourcePolicy", needed: ["ResourcePolicy": ResourcePolicyTests.plain],
            tested: ["BlockPublicPolicy": true],
            condition: ("Bool", "secretsmanager:BlockPublicPolicy", "true")),
        Row(
            operation: "TagResource", needed: ["Tags": [["Key": "Team", "Value": "red"]]],
            condition: ("StringEquals", "aws:RequestTag/Team", "red")),
        Row(
            operation: "TagResource", needed: ["Tags": [["Key": "Team", "Value": "red"]]],
            condition: ("ForAllValues:StringEquals", "aws:TagKeys", "Team")),
        Row(
            operation: "UntagResource", needed: ["TagKeys": ["Team"]],
            condition: ("ForAllValues:StringEquals", "aws:TagKeys", "Team")),
        // Condition keys that describe the secret itself.
        Row(
            operation: "DescribeSecret",
            condition: (
                "ArnLike", "secretsmanager:SecretId", "arn:aws:secretsmanager:us-east-1:123456789012:secret:s-??????"
            )),
        Row(operation: "DescribeSecret", condition: ("StringEquals", "secretsmanager:ResourceTag/Owner", "me")),
        Row(
            operation: "DescribeSecret", condition: ("StringEquals", "secretsmanager:SecretPrimaryRegion", "us-east-1")),
        Row(operation: "DescribeSecret", condition: ("StringEquals", "secretsmanager:resource/Type", "SomeType")),
        Row(operation: "DescribeSecret", condition: ("StringEquals", "aws:ResourceAccount", "123456789012")),
    ]

    @Test(arguments: rows.indices)
    func `a condition matches the request's value, and fails if the value is absent`(_ number: Int) async throws {
        let row = Self.rows[number]
        let service = try TestService()
        try await service.create("s", "value", ["Type": "SomeType", "Tags": [["Key": "owner", "Value": "me"]]])
        let (comparison, key, value) = row.condition
        func user(_ name: String, wanting value: String) async throws -> RequestSigner {
            let condition = #"{"\#(comparison)":{"\#(key)":"\#(value)"}}"#
            return try await service.makeUser(name, policy: Document.of(Document.statement(["*"], if: condition)))
        }
        let isBool = comparison == "Bool"
        let other = try await user(
            "other",
            wanting: isBool
                ? (value == "true" ? "false" : "true") : comparison.hasPrefix("Numeric") ? "1" : "arn:aws:other:::thing"
        )
        let matching = try await user("fitting", wanting: value)
        let subject: [String: any Sendable] =
            row.operation == "CreateSecret" ? row.needed : row.needed.merging(["SecretId": "s"]) { $1 }
        let whole = subject.merging(row.tested) { $1 }
        #expect(try await service.call(row.operation, whole, as: other).isDeniedToCaller)
        if !row.tested.isEmpty {
            #expect(
                try await service.call(row.operation, subject, as: matching).refusal.type == "AccessDeniedException")
        }
        #expect(try await service.call(row.operation, whole, as: matching).isDeniedToCaller == false)
    }

    @Test func `the older of two tags that differ only in case decides`() async throws {
        let service = try TestService()
        let tag = Document.statement(["secretsmanager:TagResource"])
        let user = try await service.makeUser(
            "u", policy: Document.of(tag, Document.statement(if: #"{"StringEquals":{"aws:ResourceTag/team":"blue"}}"#)))
        let blue = ["Key": "TEAM", "Value": "blue"]
        try await service.create("red", "value", ["Tags": [["Key": "team", "Value": "red"]]])
        try await service.create("blue", "value", ["Tags": [blue, ["Key": "team", "Value": "red"]]])
        #expect(try await service.call("TagResource", ["SecretId": "red", "Tags": [blue]], as: user).status == 200)
        #expect(
            try await service.call("GetSecretValue", ["SecretId": "red"], as: user).refusal.type
                == "AccessDeniedException")
        #expect(try await service.call("GetSecretValue", ["SecretId": "blue"], as: user).status == 200)
    }
}
