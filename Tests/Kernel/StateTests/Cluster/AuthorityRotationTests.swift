import ByteCodec
import Keyring
import Testing

import struct Raft.NodeID

@testable import Crypto

@testable import Replicas

@testable import State
@testable import StateSupport

@Suite("Rotation of the cluster CA")
struct AuthorityRotationTests {
    private static let other = Region(name: "eu-west-1", clusterID: "c", caPEM: "X", endpoints: [])

    let fixture: StoreFixture
    private var record: ClusterRecord { get throws { try #require(try fixture.store.clusterRecord()) } }

    init() throws {
        fixture = try StoreFixture()
        try #require(try fixture.createCluster() == .node(NodeID(1)))
    }

    private func apply(_ command: CACommand) throws -> Outcome { try fixture.cluster(.authority(command)) }

    private func sealedKey() throws -> [UInt8] {
        let (table, key) = ClusterRecord.authorityKeyPlace
        return try fixture.store.keyring.sealRecord(
            key.span.bytes, table: table, key: key.span.bytes, revision: 1, term: 1)
    }

    private func begin() throws -> Outcome { try apply(.beginRotation(nextPEM: "NEW", sealedNextKey: try sealedKey())) }

    private func advance() throws -> Outcome {
        let record = try record
        return try apply(.advancePhase(from: record.rotation?.phaseStartIndex ?? 0, nextNode: record.nextNodeID))
    }

    private func confirm(_ bundle: String) throws -> Outcome {
        try apply(.confirmTrust(pairedCluster: Self.other.name, bundle: Digest(ofBundle: bundle)))
    }

    @Test("both CAs are trusted before the new one signs, and the old one is dropped last")
    func phases() throws {
        var seen: [[String]] = []
        for step in [begin, advance, advance, advance] {
            #expect(try step() == .done)
            seen.append([try record.authorityPEM, try record.trustedPEM])
        }
        #expect(seen == [["CA", "CANEW"], ["NEW", "CANEW"], ["NEW", "NEW"], ["NEW", "NEW"]])
        #expect(try record.rotation == nil)
        #expect(try record.sealedAuthorityKey == sealedKey())
        #expect(try advance() == .failed(.expired))
    }

    @Test("commands based on an outdated state are refused")
    func outdated() throws {
        var stale = try sealedKey()
        stale[4] = 0
        #expect(
            try apply(.beginRotation(nextPEM: "NEW", sealedNextKey: stale)) == .failed(.expired),
            "the CA key is sealed under a key term that is not in use")
        #expect(try begin() == .done)
        #expect(try begin() == .failed(.expired))
        let since = try #require(try record.rotation).phaseStartIndex
        #expect(try apply(.advancePhase(from: since - 1, nextNode: NodeID(2))) == .failed(.expired))
        _ = try fixture.createToken("t")
        _ = try fixture.admit("second", token: "t")
        #expect(
            try apply(.advancePhase(from: since, nextNode: NodeID(2))) == .failed(.expired),
            "the newly joined node was not queried")
    }

    @Test("a phase ends only after every region confirms the CA bundle")
    func regions() throws {
        try fixture.apply(.region(.pair(Self.other, token: nil)))
        #expect(try begin() == .done)
        #expect(try advance() == .failed(.expired))
        for bundle in ["CANEW", "CA"] { #expect(try confirm(bundle) == .done) }
        #expect(try advance() == .failed(.expired), "the region was restored from a snapshot")
        #expect(try confirm("CANEW") == .done)
        #expect(try [advance(), advance(), advance()] == [.done, .done, .failed(.expired)])
        #expect(try [confirm("NEW"), advance()] == [.done, .done])
    }

    @Test("unused tokens are revoked when the new CA takes over")
    func tokens() throws {
        #expect(try begin() == .done)
        for token in ["used", "unused"] { _ = try fixture.createToken(token) }
        _ = try fixture.admit("second", token: "used")
        try fixture.apply(.region(.createToken(key: .of("key"), expiresAt: fixture.now.adding(milliseconds: 600_000))))
        #expect(try advance() == .done)
        #expect(try fixture.store.joinTokenHashes() == [.of("used")])
        #expect(try fixture.store.replicas.regionTokenKeys().isEmpty)
    }

    @Test("pairing again adds no CA to a region")
    func pairingAgain() throws {
        func pair(_ authorities: String) throws -> Outcome {
            var region = Self.other
            region.caPEM = authorities
            return try fixture.apply(.region(.pair(region, token: nil)))
        }
        #expect(try [pair("X"), pair("XY")] == [.done, .done])
        #expect(try fixture.store.replicas.region(Self.other.name)?.region.caPEM == "X")
        #expect(
            try apply(.trustPairedCluster(Self.other.name, authoritiesPEM: "XY", replacing: Digest(ofBundle: "W")))
                == .failed(.expired))
        #expect(
            try apply(.trustPairedCluster(Self.other.name, authoritiesPEM: "XY", replacing: Digest(ofBundle: "X")))
                == .done)
        #expect(try [pair("Y"), pair("XZ")] == [.done, .failed(.region(.regionTaken(Self.other.name)))])
        fixture.level = .v0_8
        #expect(try pair("Y") == .failed(.region(.regionTaken(Self.other.name))))
    }

    @Test("the commands and the record have a fixed encoding")
    func bytes() throws {
        let abc = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
        let commands: [(CACommand, String)] = [
            (.beginRotation(nextPEM: "N", sealedNextKey: [9]), "01014e0109"),
            (.advancePhase(from: 5, nextNode: NodeID(3)), "0200000000000000050000000000000003"),
            (.confirmTrust(pairedCluster: "r", bundle: Digest(ofBundle: "abc")), "030172\(abc)"),
            (.trustPairedCluster("r", authoritiesPEM: "N", replacing: .of("abc")), "040172014e\(abc)"),
        ]
        let header = Self.hex(Array(Mutation.fixed(.createAccount).encode().dropLast()))
        for (command, bytes) in commands {
            let mutation = Mutation.fixed(.cluster(.authority(command)))
            let encoded = mutation.encode()
            #expect(Self.hex(encoded) == "\(header)0f08\(bytes)")
            #expect(try Mutation(decoding: encoded.span.bytes).command == mutation.command)
        }
        var cluster = try record
        let before = Self.hex(Array(cluster.encode().dropFirst()))
        let phases: [(CARotation.Phase, String)] = [
            (.trusting(nextPEM: "N", sealedNextKey: [9]), "01014e0109"), (.switching(formerPEM: "C"), "020143"),
            (.dropping, "03"),
        ]
        for (phase, bytes) in phases {
            cluster.rotation = CARotation(phase: phase, phaseStartIndex: 7, confirmedClusterIDs: ["c"])
            let encoded = cluster.encode()
            #expect(Self.hex(encoded) == "02\(before)\(bytes)0000000000000007010163")
            #expect(try ClusterRecord(decoding: encoded.span.bytes) == cluster)
        }
    }

    private static func hex(_ bytes: [UInt8]) -> String {
        bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    }
}
