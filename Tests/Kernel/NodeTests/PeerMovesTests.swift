import NIOCore
import Raft
import Testing

@testable import Crypto

@testable import Encodings

@testable import Node

@testable import State

@Suite("A peer that moves says where it is")
struct PeerMovesTests {
    private let old = NodeAddress("a.example:1")!
    private let new = NodeAddress("b.example:2")!
    private let newest = NodeAddress("c.example:3")!

    private func record(_ address: NodeAddress, _ state: NodeRecord.State = .active) -> NodeRecord {
        NodeRecord(
            id: NodeID(2), peerAddress: address, apiAddress: address, publicKeys: [SHA256.hash([2 as UInt8].span.bytes)], addedAt: TestCluster.start,
            state: state, version: "1")
    }

    @Test("it is dialled there, and the registry is told, until the registry says something new")
    func move() {
        var moves = PeerMoves()
        #expect(moves.address(of: record(old)) == old)
        moves.note(new, of: NodeID(2), record(old))
        #expect(moves.address(of: record(old)) == new)
        #expect(moves.news([record(old)]) == [UpdateNode(id: NodeID(2), peerAddress: new)])
        for next in [new, newest] {
            #expect(moves.address(of: record(next)) == next)
            #expect(moves.news([record(next)]).isEmpty)
        }
    }

    @Test("it is forgotten when the peer is where the registry says, and told of no removed node")
    func forgotten() {
        var moves = PeerMoves()
        moves.note(new, of: NodeID(2), record(old))
        #expect(moves.news([record(old, .removed(at: TestCluster.start))]).isEmpty)
        moves.note(old, of: NodeID(2), record(old))
        #expect(moves.address(of: record(old)) == old)
    }

    @Test("an address that a search has found is dialled until the peer says where it is, and never reaches the registry")
    func discovered() {
        var moves = PeerMoves()
        moves.setDiscoveredAddress(new, for: NodeID(2))
        #expect(moves.address(of: record(old)) == new && moves.news([record(old)]).isEmpty)
        moves.note(newest, of: NodeID(2), record(old))
        #expect(moves.address(of: record(old)) == newest)
    }

    @Test("one that the registry does not know yet is dialled where it says, until the registry knows it")
    func newcomer() {
        var moves = PeerMoves()
        moves.note(new, of: NodeID(2), nil)
        #expect(moves.newcomers == [NodeID(2): new])
        moves.note(new, of: NodeID(2), record(new))
        #expect(moves.newcomers.isEmpty && moves.address(of: record(new)) == new)
    }

    @Test("the question that carries the address comes back as it was; one without an address is that of an older version")
    func question() {
        let claim = IdentityClaims.Claim(incarnation: 7, nonce: .max)
        for address in [nil, new, NodeAddress("[::1]:8444")] {
            let question = StatusQuestion(claim: claim, reach: .init(found: 9, kept: 8), address: address)
            #expect(StatusQuestion(decoding: question.encode()) == question)
        }
        #expect(StatusQuestion(decoding: ByteBuffer(repeating: 0, count: 31)) == nil)
    }
}
