import Keyring
import MemoryLog
import Testing

@testable import APISupport
@testable import Replicas

@testable import Secrets
@testable import SecretsManagerSupport

@testable import State

@Suite("Replication to other regions", .timeLimit(.minutes(5)))
struct ReplicationOperationsTests {
    private let other = "eu-west-1"
    private var regions: [[String: String]] { [["Region": other]] }

    private func service() async throws -> TestService {
        let service = try TestService()
        try await service.propose(
            .pair(Region(name: other, clusterID: "c", caPEM: "CA", endpoints: []), token: nil))
        return service
    }

    private func row(_ status: String, _ message: String? = nil, key: String = "alias/aws/secretsmanager") -> [String:
        String]
    {
        var row = ["Region": other, "KmsKeyId": key, "Status": status]
        row["StatusMessage"] = message
        return row
    }

    private func status(_ answer: TestAnswer) -> [[String: String]]? {
        answer.json["ReplicationStatus"] as? [[String: String]]
    }

    @Test func `a primary lists its replicas, and cannot be deleted while it has any`() async throws {
        let service = try await service()
        let made = try await service.ok(
            "CreateSecret",
            ["Name": "s", "SecretString": "v", "ClientRequestToken": newToken(), "AddReplicaRegions": regions])
        #expect(status(made) == [row("InProgress")])
        let arn = try #require(made.string("ARN"))
        let described = try await service.ok("DescribeSecret", ["SecretId": "s"])
        #expect(status(described) == [row("InProgress")] && described.string("PrimaryRegion") == TestService.region)
        #expect(
            try await service.call("DeleteSecret", ["SecretId": "s"]).refusal
                == .parameter("You can't delete secret \(arn) that still has replica regions [eu-west-1]."))
        #expect(
            try await service.call("StopReplicationToReplica", ["SecretId": "s"]).refusal
                == .parameter(
                    "Operation not permitted on a primary secret. Call must be made in replica secret's region."))
        #expect(try await service.list(["Filters": [filter("primary-region", ["us"])]]) == ["s"])
        try await service.create("plain")
        #expect(try await service.list(["Filters": [filter("primary-region", ["us"])]]) == ["s"])
        let removed = try await service.ok(
            "RemoveRegionsFromReplication", ["SecretId": "s", "RemoveReplicaRegions": [other]])
        #expect(removed.body == #"{"ARN":"\#(arn)","ReplicationStatus":[]}"#)
        #expect(try await status(service.ok("DescribeSecret", ["SecretId": "s"])) == nil)
        try await service.ok("DeleteSecret", ["SecretId": "s"])
    }

    @Test func `a failed replica reports the reason`() async throws {
        let service = try await service()
        try await service.create("s")
        let request: [String: any Sendable] = [
            "SecretId": "s", "AddReplicaRegions": [["Region": other, "KmsKeyId": "alias/own"]],
        ]
        for _ in 0..<2 {
            #expect(
                try await status(service.ok("ReplicateSecretToRegions", request)) == [
                    row("InProgress", key: "alias/own")
                ])
        }
        service.advance(milliseconds: 11_000)
        let late = try await status(service.ok("DescribeSecret", ["SecretId": "s"]))
        #expect(
            late == [
                row(
                    "Failed",
                    "Replication failed: Region eu-west-1 has not taken the last change yet. It is tried again until it does.",
                    key: "alias/own")
            ])
        for (result, reason) in [
            (
                DeliveryResult.keyNotFound,
                "Secrets Manager can't encrypt the secret value: Alias arn:aws:kms:eu-west-1:123456789012:alias/own is not found. "
                    + "(Service: AWSKMS; Status Code: 400; Error Code: NotFoundException; Request ID: 00000000-0000-4000-8000-000000000000; Proxy: null)"
            ), (.nameTaken, "Secret name s already exists in region eu-west-1."),
            (.noAccount, "Account 123456789012 does not exist in region eu-west-1."),
        ] {
            try await service.ok("ReplicateSecretToRegions", request)
            let pending = try service.store.replicas.pendingDeliveries(to: other, after: 0)
            try await service.propose(.settleDeliveries(region: other, pending.map { Settlement($0, result) }))
            let reported = try await status(service.ok("DescribeSecret", ["SecretId": "s"]))
            #expect(reported == [row("Failed", "Replication failed: \(reason)", key: "alias/own")])
        }
    }

    @Test func `regions that cannot have a replica are refused`() async throws {
        let service = try await service()
        try await service.create("s")
        func refusal(_ region: String) async throws -> TestRefusal {
            try await service.call(
                "ReplicateSecretToRegions", ["SecretId": "s", "AddReplicaRegions": [["Region": region]]]
            ).refusal
        }
        let many = (0..<257).map { _ in ["Region": other] }
        for (operation, member) in [
            ("ReplicateSecretToRegions", many as any Sendable),
            ("RemoveRegionsFromReplication", many.map { $0["Region"] ?? "" }),
        ] {
            let name = operation == "ReplicateSecretToRegions" ? "AddReplicaRegions" : "RemoveReplicaRegions"
            let refusal = try await service.call(operation, ["SecretId": "s", name: member]).refusal
            #expect(
                refusal.type == "ValidationException" && refusal.message?.contains("less than or equal to 256") == true)
        }
        #expect(try await refusal(TestService.region) == .parameter("Invalid replica region."))
        #expect(
            try await refusal("ap-south-1")
                == .parameter("Invalid replica region. This cluster is not paired with another one for ap-south-1."))
    }

    @Test func `one region's keys cannot decrypt another region's values`() async throws {
        let home = try await service()
        let away = try await service()
        try await home.create("s", "a value", ["AddReplicaRegions": regions])
        let copies = try home.store.replicas.pendingDeliveries(to: other, after: 0).map {
            try away.store.replicas.encryptedReplica(of: try home.store.replicas.decryptDelivery($0))
        }
        guard case .session(let session, _)? = try await away.propose(.beginSession(from: other)).regionAnswer else {
            Issue.record("a paired region may deliver")
            return
        }
        #expect(try await away.propose(.deliver(from: other, session: session, copies)) == .deliveries([.done]))
        #expect(try await away.ok("GetSecretValue", ["SecretId": "s"]).string("SecretString") == "a value")
        let address = SecretAddress(
            key: SecretKey(account: try #require(AccountID(TestService.account)), name: try #require(SecretName("s"))))
        for (one, another) in [(home, away), (away, home)] {
            let stored = try one.store.secrets.value(at: address, VersionSelector()).get()
            _ = try one.store.keyring.decrypt(stored.value, for: stored.version.context)
            #expect(throws: KeyringError.self) {
                try another.store.keyring.decrypt(stored.value, for: stored.version.context)
            }
        }
    }

    static let changes: [(String, [String: any Sendable])] = [
        ("PutSecretValue", ["SecretString": "w"]), ("UpdateSecret", ["Description": "d"]),
        ("TagResource", ["Tags": [["Key": "a", "Value": "b"]]]),
        ("UntagResource", ["TagKeys": ["a"]]),
        (
            "PutResourcePolicy",
            [
                "ResourcePolicy":
                    #"{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Principal":"*","Action":"*","Resource":"*"}]}"#
            ]
        ),
        ("DeleteResourcePolicy", [:]), ("DeleteSecret", [:]), ("DeleteSecret", ["ForceDeleteWithoutRecovery": true]),
        ("RestoreSecret", [:]),
        ("UpdateSecretVersionStage", ["VersionStage": "X", "MoveToVersionId": newToken()]),
        ("ReplicateSecretToRegions", ["AddReplicaRegions": [["Region": "eu-west-1"]]]),
        ("RemoveRegionsFromReplication", ["RemoveReplicaRegions": ["eu-west-1"]]),
    ]

    @Test func `a replica is read-only until it is promoted`() async throws {
        let service = try await service()
        let secret = SecretReference(name: try #require(SecretName("s")), suffix: try #require(ARNSuffix("AbC123")))
        let content = SecretCopy<ReplicaValue>.Content(
            requestIndex: 1, conflictPolicy: .none, kmsKeyID: nil, description: "theirs", type: nil, tags: nil,
            policy: nil,
            versions: [])
        let copy = SecretCopy<ReplicaValue>(
            account: try #require(AccountID(TestService.account)), secret: secret, change: .stored(content))
        guard case .session(let session, _)? = try await service.propose(.beginSession(from: other)).regionAnswer else {
            Issue.record("a paired region may deliver")
            return
        }
        #expect(try await service.propose(.deliver(from: other, session: session, [copy])) == .deliveries([.done]))
        let described = try await service.ok("DescribeSecret", ["SecretId": "s"])
        #expect(described.string("ARN") == "arn:aws:secretsmanager:us-east-1:123456789012:secret:s-AbC123")
        #expect(described.string("PrimaryRegion") == other && status(described) == nil)
        #expect(try await service.list(["Filters": [filter("primary-region", ["eu"])]]) == ["s"])
        for (operation, members) in Self.changes {
            let all = members.merging(["SecretId": "s", "ClientRequestToken": newToken()]) { $1 }
            #expect(
                try await service.call(operation, all).refusal
                    == .parameter(
                        "Operation not permitted on a replica secret. Call must be made in primary secret's region."),
                "\(operation)")
        }
        let arn = try #require(described.string("ARN"))
        #expect(try await service.ok("StopReplicationToReplica", ["SecretId": "s"]).body == #"{"ARN":"\#(arn)"}"#)
        #expect(
            try await service.call("StopReplicationToReplica", ["SecretId": "s"]).refusal
                == .parameter("Operation not permitted on a primary/standalone secret."))
        #expect(try await service.ok("DescribeSecret", ["SecretId": "s"]).string("PrimaryRegion") == TestService.region)
        try await service.ok(
            "UpdateSecret", ["SecretId": "s", "Description": "ours", "ClientRequestToken": newToken()])
        try await service.ok("DeleteSecret", ["SecretId": "s"])
    }
}

extension TestService {
    /// Proposes a region command, as an operator or another region would, and waits until it is visible.
    @discardableResult
    fileprivate func propose(_ command: RegionCommand) async throws -> Outcome {
        guard let account = AccountID(Self.account) else { preconditionFailure("twelve digits are an account") }
        let mutation = Mutation(
            account: account, at: now, keyTerm: store.keyring.currentTerm, command: .region(command))
        let outcome = try await withCheckedContinuation { made in log.propose(mutation) { made.resume(returning: $0) } }
            .get()
        await withCheckedContinuation { seen in log.applier.whenEverythingIsVisible { seen.resume() } }
        return outcome
    }
}
