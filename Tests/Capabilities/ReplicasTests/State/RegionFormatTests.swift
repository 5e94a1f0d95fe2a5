import ByteCodec
import Keyring
import Testing

import struct Raft.NodeID

@testable import Crypto

@testable import Replicas

@testable import Secrets
@testable import SecretsSupport

@testable import State
@testable import StateSupport

@Suite("Encodings of region commands and rows")
struct RegionFormatTests {
    private static let region = Region(name: "r", clusterID: "c", caPEM: "CA", endpoints: [.of("p:1")])
    private static let given = ConfiguredEndpoints(remote: [.of("a:1")], local: [.of("b:2")])
    private static let members = RegionMembership(
        activeNodeIDs: [NodeID(1), NodeID(3)], lastRemovalAt: StoreFixture.start)
    private static let request = ReplicaRequest(
        [.init(region: "r", kmsKeyID: "k"), .init(region: "s")], isForced: true)
    private static let home = AccountsHome(region: "r", promotionEpoch: 2, sharedWithRegions: ["s"])
    private static let part = AccountPart(
        isFirst: true, isLast: false, rows: [.init(key: [2, 1], content: [3]), .init(key: [2, 2], content: nil)],
        rootKeys: [PutAccessKey(id: "A", wrappedSecret: [4], isActive: true)])
    private static let secret = CreateSecret(secret: .of("n"), version: .of("v1", "x", in: "n"))

    private static func copy(_ change: SecretCopy<ReplicaValue>.Change) -> SecretCopy<ReplicaValue> {
        SecretCopy(account: StoreFixture.account, secret: .of("n"), change: change)
    }

    private static func version(_ id: String, _ kind: ValueKind, _ labels: [StagingLabel], _ value: ReplicaValue?)
        -> SecretCopy<ReplicaValue>.Version
    {
        SecretCopy<ReplicaValue>.Version(
            id: VersionID(id), kind: kind, createdAt: StoreFixture.start, labels: labels, value: value)
    }

    private static var versions: [SecretCopy<ReplicaValue>.Version] {
        let value = EncryptedValue(keyReference: "r", wrappedDataKey: [1], ciphertext: [2, 3])
        return [
            version("v1", .binary, [.current], ReplicaValue(value: value, fingerprint: .of("f"))),
            version("v2", .string, [.previous], nil),
        ]
    }

    /// Every command with all optional fields set, then again with none.
    static let commands: [RegionCommand] = [
        .createToken(key: .of("t"), expiresAt: StoreFixture.start), .pair(region, token: .of("t")),
        .setPaused(true, region: "r"),
        .setEndpoints([.of("a:1")], region: "r"), .setMembers(members, region: "r"), .removeRegion(region: "r"),
        .createSecret(secret, request), .addReplicas(.of("n"), request),
        .removeReplicas(.of("n"), regions: ["r", "s"]), .promote(.of("n")),
        .beginSession(from: "r"), .setHistoryID(of: "r", to: 7),
        .deliver(
            from: "r", session: 8,
            [
                copy(
                    .stored(
                        .init(
                            requestIndex: 9, conflictPolicy: .replace, promotionEpoch: 2,
                            otherReplicas: request.targets, kmsKeyID: "k",
                            description: "d", type: "t",
                            tags: [SecretTag(key: TagKey("a"), value: "b")],
                            policy: "{}", versions: versions))), copy(.values(versions)), copy(.removed),
                copy(.detached(requestIndex: 9)), copy(.resendRequested),
            ]),
        .settleDeliveries(
            region: "r",
            [
                settlement(isWhole: true, deliveredUpToValueNumber: 4, .done),
                settlement(isWhole: false, deliveredUpToValueNumber: nil, .detached),
            ]),
        .takeOver(.of("n")), .rejoin(region: "r"), .beginPromotion(from: "r", number: 2),
        .accounts(.share(with: "r")), .accounts(.follow("r")), .accounts(.replaceAccount), .accounts(.leave),
        .accounts(.announceHome(home, session: 8)),
        .accounts(.storePart(part, from: "r", session: 8)),
        // The same commands without optional fields.
        .pair(region, token: nil), .pair(region, token: nil, configuredEndpoints: given),
        .pair(region, token: nil, configuredEndpoints: ConfiguredEndpoints()),
        .deliver(
            from: "r", session: 8,
            [
                copy(
                    .stored(
                        .init(
                            requestIndex: 9, conflictPolicy: .none, kmsKeyID: nil, description: nil, type: nil,
                            tags: nil,
                            policy: nil, versions: [])))
            ]),
    ]

    private static func settlement(isWhole: Bool, deliveredUpToValueNumber: UInt64?, _ result: DeliveryResult)
        -> Settlement
    {
        Settlement(
            PendingDelivery(
                secretNumber: 2, copy: SecretCopy(account: StoreFixture.account, secret: .of("n"), change: .removed),
                logIndex: 3, isFinalPart: isWhole,
                requestIndex: 5,
                deliveredUpToValueNumber: deliveredUpToValueNumber), result)
    }

    static let outcomes: [Outcome] =
        [
            .session(1, history: 2),
            .deliveries([.done, .nameTaken, .keyNotFound, .noAccount, .incomplete, .detached, .superseded, .takenOver]),
        ]
        + [
            .regionNotFound("r"), .ownRegion, .regionTaken("r"), .tokenUnknown, .tokenExpired, .tokenUsed,
            .tooManyTokens, .sessionEnded, .isReplica,
            .notReplica, .isPrimary, .hasReplicas(SecretReference.of("n").arn, regions: ["r"]), .tooManyReplicas,
            .homeIs("r"),
        ].map { .failed(.region($0)) }

    @Test("commands and outcomes round-trip and have a stable encoding")
    func entries() throws {
        for command in Self.commands {
            let mutation = Mutation.fixed(.region(command))
            #expect(try Mutation(decoding: mutation.encode().span.bytes) == mutation)
        }
        for outcome in Self.outcomes { #expect(try Outcome(decoding: outcome.encode().span.bytes) == outcome) }
        #expect(Self.shortHash(Self.commands.map { Mutation.fixed(.region($0)).encode() }) == "b7ef3ab28587")
        #expect(Self.shortHash(Self.outcomes.map { $0.encode() }) == "165f84dbcca1")
    }

    @Test("a replica value's expiry is encoded between its fingerprint and its key reference")
    func expiry() throws {
        var value = try #require(Self.versions[0].value)
        value.expiry = Expiry(from: Timestamp(millisecondsSince1970: 0), to: Timestamp(millisecondsSince1970: 0x0300))
        let copy = Self.copy(.values([Self.version("v1", .binary, [.current], value)]))
        let mutation = Mutation.fixed(.region(.deliver(from: "r", session: 8, [copy])))
        #expect(
            mutation.encode().suffix(24) == [0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 3, 0, 1, 0x72, 1, 1, 2, 2, 3])
        #expect(try Mutation(decoding: mutation.encode().span.bytes) == mutation)
    }

    @Test("rows round-trip and have a stable encoding")
    func rows() throws {
        let record = RegionRecord(
            region: Self.region, configuredEndpoints: Self.given, members: Self.members, isPaused: true, session: 1,
            localHistoryID: 2,
            remoteHistoryID: 3,
            lastPromotion: Promotion(epoch: 2, at: StoreFixture.start))
        #expect(try RegionRecord(decoding: record.encoded.span.bytes) == record)
        #expect(StoredHome(home: Self.home).encoded == [1, 1, 114, 0, 0, 0, 2, 1, 1, 115, 0])
        #expect(try StoredHome(decoding: StoredHome(home: Self.home).encoded.span.bytes).home == Self.home)
        let tokens = [nil, "c"].map { RegionTokenRecord(key: .of("t"), expiresAt: StoreFixture.start, clusterID: $0) }
        for token in tokens { #expect(try RegionTokenRecord(decoding: token.encoded.span.bytes) == token) }
        let key = SecretKey(account: StoreFixture.account, name: SecretReference.of("n").name)
        let deliveries = [DeliveryRow.Kind.changed, .removed, .detached(requestIndex: 4), .resendRequested].map {
            kind in
            DeliveryRow(
                logIndex: 1, pendingSince: StoreFixture.start, resource: .secret(key, SecretReference.of("n").suffix),
                kind: kind)
        }
        for row in deliveries { #expect(try DeliveryRow(decoding: row.encoded.span.bytes) == row) }
        let origin = SecretReplication.Origin(
            region: "r", requestIndex: 5, promotionEpoch: 2, otherReplicas: Self.request.targets)
        let statuses: [SecretReplication.Status] = [.inProgress, .inSync, .failed(.nameTaken)]
        let replicas = statuses.map { status in
            SecretReplication.Replica(
                region: "r", kmsKeyID: "k", conflictPolicy: .replace, requestIndex: 6, deliveredUpToValueNumber: 7,
                status: status)
        }
        let rows = [
            SecretReplication.primary(replicas, former: origin), .primary([], former: nil), .replica(origin),
            .takenOver(by: replicas[0], promotion: 2),
        ]
        .map { replication in
            ReplicationRow(resource: .secret(key, SecretReference.of("n").suffix), replication: replication)
        }
        for row in rows { #expect(try ReplicationRow(decoding: row.encoded.span.bytes) == row) }
        #expect(
            Self.shortHash(
                [record.encoded] + tokens.map { $0.encoded } + deliveries.map { $0.encoded }
                    + rows.map { $0.encoded }) == "6660286c35a6")
    }

    @Test("a replica's last-read day has a stable encoding in commands, the queue and the primary's row")
    func reads() throws {
        let day: UTCDay = UTCDay(daysSince1970: 0x5001)
        let dayBytes: [UInt8] = [0, 0, 0x50, 1]
        let mutation = Mutation.fixed(.region(.deliver(from: "r", session: 8, [Self.copy(.read(day))])))
        #expect(try Mutation(decoding: mutation.encode().span.bytes) == mutation)
        #expect(Array(mutation.encode().suffix(5)) == [6] + dayBytes)

        let key = SecretKey(account: StoreFixture.account, name: SecretReference.of("n").name)
        let suffix = SecretReference.of("n").suffix
        let waiting = DeliveryRow(
            logIndex: 1, pendingSince: StoreFixture.start, resource: .secret(key, suffix), kind: .read(day))
        #expect(try DeliveryRow(decoding: waiting.encoded.span.bytes) == waiting)
        #expect(Array(waiting.encoded.suffix(5)) == [6] + dayBytes)

        let replicas = [nil, day].map {
            SecretReplication.Replica(
                region: "r", conflictPolicy: .none, requestIndex: 6, status: .inSync, lastAccessedDay: $0)
        }
        let row = ReplicationRow(resource: .secret(key, suffix), replication: .primary(replicas, former: nil))
        #expect(try ReplicationRow(decoding: row.encoded.span.bytes) == row)
        let replica: [UInt8] = [1, 114, 0, 0, 0, 0, 0, 0, 0, 0, 0, 6, 0, 1]
        let expected: [[UInt8]] = [[3, 2], replica, [0], replica, [1], dayBytes, [0]]
        #expect(row.encoded.suffix(37).elementsEqual(expected.joined()))
    }

    @Test("a copy with invalid versions fails to decode", arguments: 0..<3)
    func invalidVersions(variant: Int) {
        let a = Self.versions[0]
        let b = Self.versions[1]
        let versions = [
            [a, a], [a, Self.version("v2", .string, [.current], nil)], [b, Self.version("v3", .string, [], nil)],
        ][variant]
        let content = SecretCopy<ReplicaValue>.Content(
            requestIndex: 1, conflictPolicy: .none, kmsKeyID: nil, description: nil, type: nil, tags: nil, policy: nil,
            versions: versions)
        let mutation = Mutation.fixed(.region(.deliver(from: "r", session: 1, [Self.copy(.stored(content))])))
        #expect(throws: DecodingFailure.self) { try Mutation(decoding: mutation.encode().span.bytes) }
    }

    private static func shortHash(_ encodings: [[UInt8]]) -> String {
        var hasher = SHA256Hasher()
        for encoding in encodings { hasher.update(encoding.span.bytes) }
        return String(hasher.finalize().hex.prefix(12))
    }
}
