import Raft
import Testing

@testable import Node

@Suite("What the nodes say of themselves, put together")
struct ClusterViewTests {
    private func status(_ id: UInt64, _ role: Role, term: UInt64, leader: UInt64? = nil) -> NodeStatus {
        var facts = NodeBoard.Facts()
        (facts.role, facts.term, facts.leader) = (role, Term(term), leader.map(NodeID.init))
        var status = NodeStatus(
            facts, id: NodeID(id), diskFreeByteCount: nil, isDiskLow: false, certificateNotAfter: 0, version: "1", stateHashes: [])
        status.hasPassedProbe = true
        return status
    }

    @Test("of two that say they lead, the one in the newer term does")
    func twoLeaders() {
        let view = ClusterView(localStatus: status(2, .follower, term: 6, leader: 3), peerStatuses: [status(1, .leader, term: 5, leader: 1), status(3, .leader, term: 6, leader: 3)])
        #expect(view.leader?.id == 3)
        #expect(view.allStatuses.map(view.role) == [.follower, .follower, .leader])
    }

    @Test("three followers have no leader, whatever one of them believes; nor is a leader one that a newer term has overtaken")
    func noLeader() {
        let followers = ClusterView(localStatus: status(1, .follower, term: 5, leader: 2), peerStatuses: [status(2, .follower, term: 5), status(3, .follower, term: 5, leader: 2)])
        #expect(followers.leader == nil)
        let overtaken = ClusterView(localStatus: status(1, .candidate, term: 6), peerStatuses: [status(2, .leader, term: 5, leader: 2)])
        #expect(overtaken.leader == nil)
        #expect(overtaken.allStatuses.map(overtaken.role) == [.candidate, .follower])
    }

    @Test("a majority is more than half of the voters, whoever else answers")
    func majority() {
        let view = ClusterView(localStatus: status(1, .follower, term: 5), peerStatuses: [status(2, .follower, term: 5), status(9, .learner, term: 5)])
        #expect(view.hasMajority(of: [1, 2, 3].map(NodeID.init)))
        #expect(!view.hasMajority(of: [1, 2, 3, 4].map(NodeID.init)))
        #expect(!view.hasMajority(of: [1, 3, 4].map(NodeID.init)))
    }

    @Test("a removal needs an answering majority among the nodes that stay")
    func removal() {
        func obstacles(removing node: UInt64, answering: [UInt64], active: [UInt64], voters: [UInt64]? = nil) -> [UInt64] {
            let all = answering.map { status($0, .follower, term: 5) }
            let view = ClusterView(localStatus: all[0], peerStatuses: Array(all[1...]))
            let voting = (voters ?? active).map(NodeID.init)
            return view.failedNodes(blockingRemovalOf: NodeID(node), activeNodes: active.map(NodeID.init), voters: voting).map(\.raw)
        }
        #expect(obstacles(removing: 2, answering: [1, 2], active: [1, 2, 3]) == [3])
        #expect(obstacles(removing: 3, answering: [1, 2], active: [1, 2, 3]) == [])
        #expect(obstacles(removing: 2, answering: [1, 2, 3], active: [1, 2, 3]) == [])
        #expect(obstacles(removing: 3, answering: [1, 2, 3], active: [1, 2, 3, 4, 5]) == [4, 5])
        #expect(obstacles(removing: 2, answering: [1, 2, 4], active: [1, 2, 3, 4], voters: [1, 2, 3]) == [], "node 4 gets a vote")
        #expect(obstacles(removing: 2, answering: [1, 2], active: [1, 2, 3], voters: [1, 2]) == [], "node 3 gets none")
        #expect(obstacles(removing: 1, answering: [1], active: [1, 2], voters: [1]) == [2])
        #expect(obstacles(removing: 4, answering: [1, 2, 3], active: [1, 4, 5], voters: [1, 2, 3, 4, 5]) == [], "node 4 is dead")
    }

    @Test("a node whose disk hangs cannot make up the majority, and one that another node hears is not dead")
    func doubtfulRemovals() {
        let ids = [1, 2, 3].map(NodeID.init)
        let leader = status(1, .leader, term: 5, leader: 1)
        var third = status(3, .follower, term: 5, leader: 1)
        third.isDiskHanging = true
        let hanging = ClusterView(localStatus: leader, peerStatuses: [status(2, .follower, term: 5), third])
        #expect(hanging.failedNodes(blockingRemovalOf: NodeID(2), activeNodes: ids, voters: ids) == [NodeID(3)])
        #expect(hanging.failedNodes(blockingRemovalOf: NodeID(3), activeNodes: ids, voters: ids) == [])

        let five = (1...5).map(NodeID.init)
        third.isDiskHanging = nil
        third.heard = [1, 2]
        let cut = ClusterView(localStatus: leader, peerStatuses: [third])
        #expect(cut.failedNodes(blockingRemovalOf: NodeID(2), activeNodes: five, voters: five) == [NodeID(4), NodeID(5)])
    }

    @Test("a node with a log conflict answers, but is no part of a majority")
    func conflict() {
        var out = status(3, .follower, term: 5)
        out.conflictIndex = 7
        let view = ClusterView(localStatus: status(1, .leader, term: 5, leader: 1), peerStatuses: [status(2, .follower, term: 5), out])
        let all = [1, 2, 3].map(NodeID.init)
        #expect(view.failureTolerance(of: all) == 0)
        #expect(view.failedNodes(blockingRemovalOf: NodeID(2), activeNodes: all, voters: all) == [NodeID(3)])
        #expect(view.failedNodes(blockingRemovalOf: NodeID(3), activeNodes: all, voters: all) == [])
    }

    @Test("a node is silent when a majority answers and none of it hears the node")
    func silence() {
        func isSilent(_ heard: [UInt64]..., voters: [UInt64] = [1, 2, 3]) -> Bool {
            let all = heard.enumerated().map { place, heard in
                var status = status(UInt64(place + 1), .follower, term: 5)
                status.heard = heard
                return status
            }
            return ClusterView(localStatus: all[0], peerStatuses: Array(all[1...])).isUnreachable(NodeID(3), for: voters.map(NodeID.init))
        }
        #expect(isSilent([2], [1]))
        #expect(!isSilent([2], [1, 3]), "another one hears it")
        #expect(!isSilent([]), "who is alone hears nobody")
        #expect(!isSilent([2], [1], voters: [1, 2, 3, 4]), "half is no majority")
        #expect(!isSilent([2], [1], []), "it answers")
    }

    @Test("how many may be lost is what the answering voters have beyond a majority", arguments: [([1], 0), ([1, 2], 0), ([1, 2, 3], 0), ([1, 2, 4, 5], nil)])
    func toleratedLosses(voters: [UInt64], expected: Int?) {
        let view = ClusterView(localStatus: status(1, .leader, term: 5, leader: 1), peerStatuses: [status(2, .follower, term: 5), status(9, .learner, term: 5)])
        #expect(view.failureTolerance(of: voters.map(NodeID.init)) == expected)
        let whole = ClusterView(localStatus: status(1, .leader, term: 5, leader: 1), peerStatuses: (2...5).map { status($0, .follower, term: 5) })
        #expect(whole.failureTolerance(of: (1...5).map(NodeID.init)) == 2)
    }
}
