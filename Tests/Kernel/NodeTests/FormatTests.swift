import Foundation
import Keyring
import Raft
import Testing

@testable import Encodings

@testable import Node

@testable import State

@Suite("Encoding of memberships and known nodes")
struct FormatTests {
    private static let bytes: [UInt8] = [
        1, // format
        0, 0, 0, 0, 0, 0, 0, 9, 0, 2, // generation, feature level
        0, 2, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 1, 2, // voters
        0, 1, 0, 0, 0, 0, 0, 0, 0, 3, // outgoing
        0, 1, 0, 0, 0, 0, 0, 0, 0, 4, // learners
    ]

    @Test func `a membership has a fixed encoding`() {
        let membership = Membership(
            voters: [NodeID(1), NodeID(258)], outgoing: [NodeID(3)], learners: [NodeID(4)], generation: 9,
            featureLevel: 2)
        #expect(membership.encoded == Self.bytes)
        #expect(Membership(encoded: Self.bytes) == membership)
        for count in Self.bytes.indices { #expect(Membership(encoded: Array(Self.bytes[..<count])) == nil) }
        #expect(Membership(encoded: Self.bytes + [0]) == nil)
        var learnerVotes = Self.bytes
        learnerVotes[learnerVotes.count - 1] = 1
        #expect(Membership(encoded: learnerVotes) == nil)
    }

    @Test func `the known-nodes file has a fixed encoding, and damage is reported`() throws {
        let path = FileManager.default.temporaryDirectory.appendingPathComponent("nodes-" + Keyring.randomIdentifier())
            .path
        defer { try? FileManager.default.removeItem(atPath: path) } // a leftover temporary file is harmless
        #expect(try KnownNodesFile.read(path) == [])
        let address = try #require(NodeAddress("a:1"))
        let node = NodeRecord(
            id: NodeID(7), name: nil, peerAddress: address, apiAddress: address, publicKeys: [],
            addedAt: Timestamp(millisecondsSince1970: 3),
            state: .active, version: "1")
        try KnownNodesFile.write([node, node], to: path)
        let row = [0, 0, 0, UInt8(node.encode().count)] + node.encode()
        let file = Array("conclave-nodes-1\n".utf8) + row + row
        #expect(try [UInt8](Data(contentsOf: URL(fileURLWithPath: path))) == file)
        #expect(try KnownNodesFile.read(path) == [node, node])
        // A file truncated at a row boundary is a valid file with fewer nodes, so those lengths are skipped.
        for count in file.indices where (count - "conclave-nodes-1\n".utf8.count) % row.count != 0 {
            try Data(file[..<count]).write(to: URL(fileURLWithPath: path))
            #expect(throws: NodeProblem.self) { try KnownNodesFile.read(path) }
        }
        var altered = file
        altered["conclave-nodes-1\n".utf8.count + 4] = 0xFF // the format of the first row
        try Data(altered).write(to: URL(fileURLWithPath: path))
        #expect(throws: NodeProblem.self) { try KnownNodesFile.read(path) }
    }
}
