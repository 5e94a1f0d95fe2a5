import ByteCodec
import Keyring
import Testing

import struct Raft.NodeID

@testable import Backups

@testable import Crypto

@testable import Secrets
@testable import SecretsSupport

@testable import State
@testable import StateSupport

/// These encodings must never change, because later versions read the logs, states and snapshots on disk.
@Suite("Golden encodings")
struct GoldenTests {
    // SHA-256 of "abc" (FIPS 180-4)
    private static let abc = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
    private static let time = Timestamp(millisecondsSince1970: 3)

    private static func hex(_ bytes: [UInt8]) -> String {
        bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    }

    /// Returns a short hash of each encoding, so that the position of a mismatch identifies the changed encoding.
    private static func shortHashes(_ encodings: [[UInt8]]) -> String {
        encodings.map { String(SHA256.hash($0.span.bytes).hex.prefix(6)) }.joined(separator: " ")
    }

    @Test("every command has a fixed encoding")
    func commands() {
        let expected = """
            718134 e9d93a fdfd2b 6fe1ec f1dc67 50cdfc 3267d8 e7c064 8a3025 619814 260c97 4e7610 0f08c2 3259cf 3bca3b 7628b3 \
            b1d30b 2c0c9f 257ae8 a8f412 32dd77 bdc789 9bf454 429264 163e31 3076a6 d19667 4afc90 b4e15c 0d9610 bf5f91 49d8da \
            e94426 b8af51 3dea7c e022ea 057a5e
            """
        #expect(Self.shortHashes(CodecTests.commands.map { Mutation.fixed($0).encode() }) == expected)
    }

    /// Release 0.4.0 writes format 4.
    @Test("permits have a fixed encoding")
    func permits() {
        var mutation = Mutation.fixed(.createAccount)
        mutation.basis = 9
        mutation.permit = Permit(
            accountRevisions: [AuthorizationRevision(account: StoreFixture.account, revision: 5)],
            resourceFingerprint: .of("abc"))
        let head =
            "0102030405060708" + "090a0b0c0d0e0f10" + "0000001cbe991a14" + "00000123456789ab" + "00000007"
            + "0000000000000009"
        let accounts = "01" + "0000001cbe991a14" + "0000000000000005"
        mutation.level = .v0_4
        #expect(Self.hex(mutation.encode()) == "04" + head + "0003" + accounts + "0d")
        mutation.level = .v0_5
        #expect(Self.hex(mutation.encode()) == "05" + head + "0004" + accounts + "01" + Self.abc + "0d")
    }

    @Test("every outcome and failure has a fixed encoding")
    func outcomes() {
        let expected = """
            e99d0b 49a86c 7905a9 a8d5dd 4f2048 cccf61 7e5330 fbb9fa cc10d3 f7ab36 5cc675 740884 579d07 e1bf60 edc1c8 fd1d6f \
            b0c489 c3c3b2 dd3a78 3bb615 5439bc c6a29f 877867 056a54 e7a382 d6d28d d2ccb6 2f217f 3c1091 94c640 39d877 131f2b \
            113f7e 461485 444512 93fa0e 7d8db3 224c8a aa685b eec13d 2a698d d07bec 497138 1c5a62
            """
        #expect(Self.shortHashes(CodecTests.outcomes.map { $0.encode() }) == expected)
    }

    @Test("rows have a fixed encoding")
    func rows() throws {
        let key = StoredAccessKey(
            id: "AK", account: StoreFixture.account, wrappedSecret: [1, 2], isActive: true, createdAt: Self.time)
        #expect(Self.hex(key.encode()) == "01" + "02414b" + "0000001cbe991a14" + "020102" + "01" + "0000000000000003")
        #expect(Self.hex(AccountRecord(createdAt: Self.time).encode()) == "01" + "0000000000000003")
        let cluster = ClusterRecord(
            region: "r", createdAt: Self.time, authorityPEM: "C", sealedAuthorityKey: [9], nextNodeID: NodeID(4),
            generation: 5)
        #expect(
            Self.hex(cluster.encode()) == "01" + "0172" + "0000000000000003" + "0143" + "0109" + "0000000000000004"
                + "0000000000000005")
        let version = NewVersion(
            id: VersionID("v1"), kind: .string,
            value: EncryptedValue(keyReference: "r", wrappedDataKey: [0xAA, 0xBB], ciphertext: [0xCC]),
            fingerprint: .of("abc"))
        #expect(
            Self.hex(ValueRow.encode(version, at: Self.time)) == "02" + "027631" + "0000000000000003" + "01" + Self.abc
                + "0172" + "02aabb" + "cc")
        var backups = BackupRecord()
        backups.apply(by: .setSchedule(BackupSchedule(intervalSeconds: 1, keptCount: 2)), at: Self.time)
        backups.apply(by: .succeeded(.save), at: Self.time)
        backups.apply(by: .failed(.drill, "r"), at: Self.time)
        backups.apply(by: .registerSeal(NodeID(4), RootSeal(kind: "k", wrappedKey: [5])), at: Self.time)
        let time = "010000000000000003"
        #expect(
            Self.hex(backups.encoded)
                == "01" + "010000000100000002" + time + time + "00" + "00" + time + "0172" + "01" + "0000000000000004"
                + "016b" + "0105")
        #expect(try BackupRecord(decoding: backups.encoded.span.bytes) == backups)
    }

    @Test("the state hash and the membership row are fixed")
    func stateHash() throws {
        let fixture = try StoreFixture()
        // The mutation is refused, so no row is sealed with this run's random keys.
        #expect(try fixture.apply(Mutation.fixed(.restoreSecret(.of("n")))).failure != nil)
        try fixture.passMembership([7, 8], at: 2, term: 1)
        // Each entry: SHA-256(hash before || index || term || changes).
        let hash = try fixture.store.committedStateHash()
        #expect(hash.hex == "7c23dc20aa2c2360205b022ba1eb92dd0e99093f0677a29fe4b0bb89d59a32b8")
        let row = try #require(try fixture.dump().first { $0.table == "meta" && $0.key == Array("membership".utf8) })
        #expect(Self.hex(row.value) == "01" + "0000000000000002" + "0708")
    }

    @Test("snapshots have a fixed encoding")
    func images() {
        let position = SnapshotPosition(appliedIndex: 5, appliedTerm: 6, stateHash: .of("abc"))
        let header = SnapshotHeader(
            position: position, clusterID: "c", scope: ARNScope(partition: "p", region: "r"), keyTerm: 7,
            salt: [UInt8](repeating: 0xEE, count: 16))
        let fields =
            "0163" + "0170" + "0172" + "00000007" + String(repeating: "ee", count: 16) + "0000000000000005"
            + "0000000000000006" + Self.abc
        #expect(Self.hex(header.encode()) == Self.hex(Array("conclave-snapshot\n".utf8)) + "02" + "004a" + fields)
        #expect(Self.hex(SnapshotFormat.encode(tables: ["a", "bc"])) == "02" + "0161" + "026263")
        #expect(Self.hex(SnapshotFormat.framePrefix(sealedByteCount: 258, isLast: true)) == "00000102" + "01")
        var frame: [UInt8] = []
        let key: [UInt8] = [1]
        let value: [UInt8] = [2, 3]
        SnapshotRow.append(table: 5, key: key.span.bytes, value: value.span.bytes, to: &frame)
        #expect(Self.hex(frame) == "05" + "0001" + "00000002" + "01" + "0203")
        var trailer = SnapshotTrailer(tableCount: 2, stateHash: .of("abc"))
        trailer.count(table: 1, key: key.span.bytes, value: value.span.bytes)
        #expect(
            Self.hex(trailer.encode()) == "02" + "0000000000000000" + "0000000000000001" + "000000000000000a" + Self.abc
        )
    }
}
