import Foundation
import Keyring
import NIOCore
import Raft
import Testing

@testable import ClusterIdentity

@testable import Crypto

@testable import State

/// These formats must stay stable, because nodes of different versions exchange and read them.
@Suite("Encoding of join messages and node files")
struct FormatTests {
    /// Encodes a length-prefixed field.
    private func field(_ bytes: some Collection<UInt8>) -> [UInt8] {
        [0, 0, UInt8(bytes.count >> 8), UInt8(bytes.count & 0xFF)] + bytes
    }
    private func field(_ text: String) -> [UInt8] { field(text.utf8) }
    private func number(_ number: UInt8) -> [UInt8] { [0, 0, 0, 0, 0, 0, 0, number] }

    @Test func `join request and grant have a fixed encoding`() throws {
        let secret = [UInt8](repeating: 0xAB, count: 32)
        let request = JoinRequest(
            secret: SecretBytes(copying: secret.span.bytes), certificateRequest: [1, 2, 3], name: nil,
            peerAddress: .of("a:1"),
            apiAddress: .of("[::1]:2"), version: "1.0", sentAt: Timestamp(millisecondsSince1970: 5))
        #expect(
            Array(request.encode().readableBytesView)
                == field(secret) + field([1, 2, 3]) + field("") + field("a:1") + field("[::1]:2") + field("1.0")
                + number(5))
        let node = NodeRecord(
            id: NodeID(7), name: "n", peerAddress: .of("p:1"), apiAddress: .of("a:2"), publicKeys: [],
            addedAt: Timestamp(millisecondsSince1970: 3),
            state: .active, version: "1")
        let keys: [UInt8] = [9, 8]
        let grant = JoinGrant(
            clusterID: "c", region: "r", node: NodeID(7), authorityPEM: "A", certificatePEM: "C",
            keyring: SecretBytes(copying: keys.span.bytes),
            nodes: [node, node], generation: 4)
        #expect(
            Array(grant.encode().readableBytesView)
                == field("c") + field("r") + field("A") + field("C") + number(7) + number(4) + field(keys) + [
                    0, 0, 0, 2,
                ] + field(node.encode())
                + field(node.encode()))
    }

    @Test func `the incarnation file has a fixed encoding`() throws {
        let directory = try TemporaryDirectory()
        _ = try IncarnationCounter.next(path: directory.path + "/incarnation")
        let checked = field("conclave-incarnation-1") + number(1)
        #expect(try [UInt8](directory.content()) == checked + SHA256.hash(checked.span.bytes).bytes)
    }

    @Test func `the node identity file has a fixed encoding`() throws {
        let directory = try TemporaryDirectory()
        let cluster = try TestCluster()
        let identity = cluster.first
        let keyring = cluster.keyring
        try identity.write(to: directory.path + "/identity", keyring: keyring)
        let key = identity.privateKeyPEM
        let sealed = try keyring.sealRecord(
            key.bytes, table: "identity", key: "node/1".utf8.span.bytes, revision: 1, term: keyring.currentTerm)
        #expect(
            try [UInt8](directory.content())
                == field("conclave-identity-1") + field(keyring.clusterID) + number(1) + field(identity.certificatePEM)
                + field(identity.authorityPEM)
                + field(sealed))
    }
}
