import Raft
import Testing

@testable import Node

/// Three nodes, of which node 1 leads, with each combination of the six connections between them.
struct ConnectionViewTests {
    private struct Network {
        static let ids: [UInt64] = [1, 2, 3]
        static let all = (0..<64).map { mask in
            let links = ids.flatMap { from in ids.filter { $0 != from }.map { [from, $0] } }
            return Network(broken: links.indices.filter { mask >> $0 & 1 == 1 }.map { links[$0] })
        }

        /// Each connection as its caller and its target.
        let broken: [[UInt64]]

        func connects(_ from: UInt64, _ to: UInt64) -> Bool { from != to && !broken.contains([from, to]) }
        func serves(_ id: UInt64) -> Bool { id == 1 || connects(id, 1) && connects(1, id) }

        func view(of local: UInt64) -> ClusterView {
            func status(_ id: UInt64) -> NodeStatus {
                var facts = NodeBoard.Facts()
                facts.role = id == 1 ? .leader : .follower
                facts.leader = id == 1 || connects(1, id) ? NodeID(1) : nil
                var status = NodeStatus(
                    facts, id: NodeID(id), diskFreeByteCount: nil, isDiskLow: false, certificateNotAfter: 0,
                    version: "1", stateHashes: [])
                status.heard = Self.ids.filter { connects(id, $0) }
                status.hasPassedProbe = serves(id)
                return status
            }
            return ClusterView(
                localStatus: status(local), peerStatuses: Self.ids.filter { connects(local, $0) }.map(status),
                callers: Self.ids.filter { connects($0, local) }.map(NodeID.init))
        }
    }

    private let voters = Network.ids.map(NodeID.init)

    @Test func `only nodes that serve count`() {
        for network in Network.all {
            let view = network.view(of: 1)
            #expect((view.failureTolerance(of: voters) == 1) == Network.ids.allSatisfy(network.serves))
            guard network.serves(3) else { continue }
            let blockers = view.failedNodes(blockingRemovalOf: NodeID(3), activeNodes: voters, voters: voters)
            #expect(blockers == (network.serves(2) ? [] : [NodeID(2)]))
        }
    }

    @Test func `every node notices any broken connection, and blames no working one`() {
        for network in Network.all {
            for local in Network.ids {
                let view = network.view(of: local)
                #expect((view.allStatuses.count == 3 && view.isFullyConnected) == network.broken.isEmpty)
                for status in view.allStatuses {
                    #expect(view.blockedPeers(of: status).allSatisfy { network.broken.contains([status.id, $0]) })
                }
                for peer in Network.ids where network.connects(peer, local) { #expect(view.isRunning(NodeID(peer))) }
            }
        }
    }

    @Test(arguments: [1, 2, 3] as [UInt64])
    func `all nodes blame the one that cannot dial out, and none for a node that nobody can dial`(local: UInt64) {
        let outbound = Network(broken: [[2, 1], [2, 3]]).view(of: local)
        for status in outbound.allStatuses {
            #expect(outbound.blockedPeers(of: status) == (status.id == 2 ? [1, 3] : []))
        }
        let inbound = Network(broken: [[1, 2], [3, 2]]).view(of: local)
        #expect(inbound.allStatuses.flatMap(inbound.blockedPeers) == [])
    }

    @Test func `a probe counts for five seconds, and only one is pending`() {
        let probe = BarrierProbe()
        #expect(!probe.hasPassed(at: .zero))
        #expect([probe.begin(), probe.begin()] == [true, false])
        probe.end(passedAt: .zero)
        #expect(probe.hasPassed(at: Instant.zero + .milliseconds(4_999)))
        #expect(!probe.hasPassed(at: Instant.zero + .milliseconds(5_000)))
    }
}
