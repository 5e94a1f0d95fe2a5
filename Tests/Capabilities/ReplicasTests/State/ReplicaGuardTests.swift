import ByteCodec
import Keyring
import Testing

@testable import RegionLinks
@testable import Crypto

@testable import Replicas

@testable import Secrets
@testable import SecretsSupport

@testable import State
@testable import StateSupport

@Suite("Safeguards when replicas overwrite secrets")
struct ReplicaGuardTests {
    let home: RegionFixture
    let away: RegionFixture

    init() throws {
        home = try RegionFixture("home")
        away = try RegionFixture("away")
        try home.pair(with: away)
    }

    private static let key = SecretKey(account: StoreFixture.account, name: SecretReference.of("s").name)
    private static let theirs = SecretReference.of("s", suffix: "TheiRs")

    private func overwrite() throws {
        try away.create("s", "theirs", suffix: "TheiRs")
        for id in ["v2", "v3"] {
            try away.fixture.apply(.putSecretValue(PutSecretValue(secret: Self.theirs, version: .of(id, id, in: "s"))))
        }
        try home.create("s", "ours", replicas: ReplicaRequest([.init(region: "away")], isForced: true))
        try TestDelivery.all(from: home, to: away)
    }

    @Test("a replaced secret is purged after its recovery window, and the replica stays")
    func window() throws {
        try overwrite()
        let end = try #require(try away.store.replicas.replacedSecrets().first).deletionDate
        let before = end.adding(milliseconds: -1)
        #expect(end > away.fixture.now.adding(days: 29))
        #expect(try away.store.secrets.dueDeletions(by: before, limit: 10).isEmpty)
        try away.fixture.apply(.purgeDeletedSecret(Self.theirs), at: before)
        #expect(try away.fixture.rowCount("values") == 4)
        #expect(try away.store.secrets.dueDeletions(by: end, limit: 10).map(\.reference) == [Self.theirs])
        try away.fixture.apply(.purgeDeletedSecret(Self.theirs), at: end)
        #expect(try away.store.replicas.replacedSecrets().isEmpty)
        #expect(try away.fixture.rowCount("values") == 1)
        #expect(try away.fixture.rowCount("versions") == 0)
        #expect(try away.content("s") == home.content("s"))
    }

    @Test("below level 0.9 replaced secrets are not kept, as in the previous release")
    func earlierLevel() throws {
        away.fixture.level = .v0_8
        try overwrite()
        #expect(try away.store.replicas.replacedSecrets().isEmpty)
        #expect(try away.fixture.rowCount("values") == 1)
    }

    @Test("a forced replica overwrites a secret only if it is unchanged since authorization", arguments: [false, true])
    func decided(isChanged: Bool) throws {
        try away.create("s", "theirs", suffix: "TheiRs")
        var request = ReplicaRequest([.init(region: "away")], isForced: true)
        request.requester = [7]
        try home.create("s", "ours", replicas: request)
        let delivery = try TestDelivery(from: home, to: away)
        var pending = try #require(try home.store.replicas.pendingDeliveries(to: "away", after: 0).first)
        #expect(pending.requester == [7])

        let query = NameConflictQuery.encodeRequest([Self.key])
        let answer = try away.store.replicas.answerNameConflictQuery(query.bytes, for: "home")
        let occupants = try NameConflictQuery.decodeResponse(answer.span.bytes, to: [Self.key], in: away.store.scope)
        let occupant = try away.store.replicas.conflictingSecret(of: Self.key, for: "home")
        #expect(occupant != nil && occupants == [occupant])
        pending.allowOverwrite(of: try #require(occupant))
        if isChanged { try away.fixture.apply(.putResourcePolicy(Self.theirs, policy: "{}")) }
        let copy = try away.store.replicas.encryptedReplica(of: try home.store.replicas.decryptDelivery(pending))
        #expect(
            try away.apply(.deliver(from: "home", session: delivery.session, [copy]))
                == .deliveries([isChanged ? .incomplete : .done]))
        #expect(try away.content("s")?.suffix == (isChanged ? "TheiRs" : "AbC123"))
    }

    private func versions(in place: RegionFixture) throws -> Set<String> {
        Set(try place.fixture.record("s")?.versions.map(\.id.rawValue) ?? [])
    }

    private func takeOver() throws {
        try TestDelivery.all(from: home, to: away)
        try away.apply(.takeOver(.of("s")))
        try TestDelivery.all(from: away, to: home)
    }

    @Test("a full history loses only the versions that the plan lists")
    func fullHistory() throws {
        try home.create("s", "one", replicas: ReplicaRequest([.init(region: "away")]))
        for number in 2...StateLimits.versionsPerSecretMax { _ = try home.put("s", "v\(number)") }
        try takeOver()
        for number in 1...StateLimits.labelsPerSecretMax {
            _ = try away.put("s", "new\(number)", stages: ["L\(number)"])
        }
        let before = try versions(in: home)
        let plan = try home.store.replicas.rejoinPlan("away", keepingHistory: true)
        #expect(try home.apply(.rejoinAsPlanned(region: "away", plan: plan.digest, keepsHistory: true)) == .done)
        try TestDelivery.all(from: home, to: away)
        try TestDelivery.all(from: away, to: home)
        let after = try versions(in: home)
        #expect(after.count == StateLimits.versionsPerSecretMax)
        let listed = Set(plan.secrets.flatMap(\.removedVersions).map(\.rawValue))
        #expect(before.subtracting(after).isSubset(of: listed))
        #expect(try home.content("s") == away.content("s"))
    }

    @Test("a rejoin is refused if a secret was taken over since its plan")
    func changedPlan() throws {
        try home.create("s", "one", replicas: ReplicaRequest([.init(region: "away")]))
        let plan = try home.store.replicas.rejoinPlan("away", keepingHistory: false)
        try takeOver()
        #expect(
            try home.apply(.rejoinAsPlanned(region: "away", plan: plan.digest, keepsHistory: false))
                == .failed(.accessChanged))
        #expect(try home.replication("s")?.successor?.region == "away")
    }

    @Test("a replica keeps its newer versions when its primary is restored from a snapshot")
    func olderPrimary() throws {
        try home.create("s", "one", replicas: ReplicaRequest([.init(region: "away")]))
        let old = try #require(try TestDelivery(from: home, to: away).next())
        _ = try home.put("s", "v2")
        try TestDelivery.all(from: home, to: away)
        try away.apply(.deliver(from: "home", session: try TestDelivery(from: home, to: away).session, old.copies))
        #expect(try away.fixture.labels("s") == ["v1": ["AWSCURRENT"]])
        #expect(try versions(in: away) == ["v1", "v2"])
    }

    @Test("an account stays pending until the region confirms its last change")
    func waitingAccounts() throws {
        try home.apply(.accounts(.share(with: "away")))
        let sent = try home.store.sharedAccounts.pending(for: "away")
        #expect(sent.map(\.account) == [StoreFixture.account])
        try home.fixture.apply(.putAccessKey(PutAccessKey(id: "A", wrappedSecret: [4], isActive: false)))
        #expect(try home.store.sharedAccounts.pending(for: "away").map(\.pendingSince) == sent.map(\.pendingSince))
        try home.apply(.settleAccounts(region: "away", sent))
        let later = try home.store.sharedAccounts.pending(for: "away")
        #expect(later.map(\.pendingSince) == [home.fixture.now])
        try home.apply(.settleAccounts(region: "away", later))
        #expect(try home.store.sharedAccounts.pending(for: "away").isEmpty)
    }
}

@Suite("Encodings of replica safeguards")
struct ReplicaGuardFormatTests {
    private static let time = Timestamp(millisecondsSince1970: 5)
    private static let waiting = PendingAccount(account: StoreFixture.account, logIndex: 3, pendingSince: time)

    private static func uint64Bytes(_ number: UInt8) -> [UInt8] { [0, 0, 0, 0, 0, 0, 0, number] }

    private static func bytes(_ body: (inout [UInt8]) -> Void) -> [UInt8] {
        var bytes: [UInt8] = []
        body(&bytes)
        return bytes
    }

    private func expect(_ command: RegionCommand, endsWith parts: [[UInt8]]) throws {
        let mutation = Mutation.fixed(.region(command))
        let end = Array(parts.joined())
        #expect(try Mutation(decoding: mutation.encode().span.bytes) == mutation)
        #expect(Array(mutation.encode().suffix(end.count)) == end)
    }

    @Test("commands")
    func commands() throws {
        let digest = Digest.of("d")
        let secret = SecretReference.of("n")
        let digestBytes = Self.bytes { $0.write(digest) }
        let secretBytes = Self.bytes { $0.write(secret) }
        let account = Self.bytes { $0.write(StoreFixture.account) }
        try expect(
            .rejoinAsPlanned(region: "r", plan: digest, keepsHistory: true),
            endsWith: [[31, 1, 114], digestBytes, [1]])
        try expect(
            .rejoinEndingSessions(region: "r", plan: digest, keepsHistory: true),
            endsWith: [[46, 1, 114], digestBytes, [1]])
        try expect(.restoreReplaced(secret), endsWith: [[32], secretBytes])
        try expect(.setLevel(.v0_9, region: "r"), endsWith: [[45, 0, 8, 1, 114]])
        let row = RegionLevel(level: .v0_9).encoded
        #expect(row == [1, 0, 8])
        #expect(RegionLevel.key(of: "r").bytes == [18, 1, 114])
        let decoded = try RegionLevel(decoding: row.span.bytes)
        #expect(decoded.level == .v0_9)
        try expect(
            .settleAccounts(region: "r", [Self.waiting]),
            endsWith: [[33, 1, 114, 1], account, Self.uint64Bytes(3), Self.uint64Bytes(5)])

        var request = ReplicaRequest([.init(region: "r")], isForced: true)
        request.requester = [7]
        try expect(.addReplicas(secret, request), endsWith: [[1, 1, 114, 0, 2, 1, 7]])

        func deliver(_ change: SecretCopy<ReplicaValue>.Change) -> RegionCommand {
            .deliver(from: "r", session: 8, [SecretCopy(account: StoreFixture.account, secret: secret, change: change)])
        }
        try expect(
            deliver(.accessAttributes(CopiedAccessAttributes(type: "t", tags: [], policy: "p"))),
            endsWith: [[8, 1, 1, 116, 1, 0, 1, 1, 112]])
        let content = SecretCopy<ReplicaValue>.Content(
            requestIndex: 9, conflictPolicy: .replace, versions: [], expectedDigest: digest)
        try expect(
            deliver(.stored(content)),
            endsWith: [[7], Self.uint64Bytes(9), [1], [UInt8](repeating: 0, count: 12), digestBytes])
    }

    @Test("rows")
    func rows() throws {
        let secret = SecretReference.of("n")
        let key = SecretKey(account: StoreFixture.account, name: secret.name)
        let replica = SecretReplication.Replica(
            region: "r", conflictPolicy: .takeOver, requestIndex: 6, status: .failed(.overwriteDenied), requester: [7])
        let origin = SecretReplication.Origin(region: "r", requestIndex: 6, retainedUpToValueNumber: 9)
        let cases: [(SecretReplication, [[UInt8]])] = [
            (.primary([replica], former: nil), [[1, 1, 1, 114, 0, 0x82, 1, 7], Self.uint64Bytes(6), [0, 13, 0]]),
            (.replica(origin), [[4, 1, 114], Self.uint64Bytes(6), [0, 0, 0, 0, 0], Self.uint64Bytes(9)]),
        ]
        for (replication, parts) in cases {
            let row = ReplicationRow(resource: .secret(key, secret.suffix), replication: replication)
            let end = Array(parts.joined())
            #expect(try ReplicationRow(decoding: row.encoded.span.bytes) == row)
            #expect(Array(row.encoded.suffix(end.count)) == end)
        }

        let record = SecretRecord(
            number: 2, account: key.account, name: key.name, suffix: secret.suffix, createdAt: Self.time,
            changedAt: Self.time, versions: [])
        let replaced = ReplacedSecret(record: record, policy: "p", region: "r", replacedAt: Self.time)
        let replacedBytes = Self.bytes { replaced.write(to: &$0) }
        let replacedParts: [[UInt8]] = [
            [1, 1, 114], Self.uint64Bytes(5), [1, 1, 112], Self.bytes { record.encode(to: &$0) },
        ]
        #expect(replacedBytes == Array(replacedParts.joined()))
        #expect(try ReplacedSecret(decoding: replacedBytes.span.bytes) == replaced)
        let waitingParts: [[UInt8]] = [
            [1], Self.bytes { $0.write(key.account) }, Self.uint64Bytes(3), Self.uint64Bytes(5),
        ]
        let waitingBytes = StoredPendingAccount(value: Self.waiting).encoded
        #expect(waitingBytes == Array(waitingParts.joined()))
    }

    @Test("the response to an occupants query")
    func occupants() throws {
        let place = try RegionFixture("r")
        try place.create("s", "one")
        let keys = ["free", "s"].map { SecretKey(account: StoreFixture.account, name: SecretReference.of($0).name) }
        let parts: [[UInt8]] = [[2, 0, 1, 6], Array("AbC123".utf8), [1, 114, 0, 1, 0, 0, 0]]
        let query = NameConflictQuery.encodeRequest(keys)
        let answer = try place.store.replicas.answerNameConflictQuery(query.bytes, for: "other")
        #expect(answer == Array(parts.joined()))
        let none: [UInt8] = [0]
        #expect(throws: DecodingFailure.self) {
            try NameConflictQuery.decodeResponse(none.span.bytes, to: keys, in: place.store.scope)
        }
    }
}
