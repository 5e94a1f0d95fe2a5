package import Raft

/// Tells which node connects to which. A node sends only over connections that it has opened itself, so a firewall can
/// break one direction of a pair.
extension ClusterView {
    /// Whether the node answers this node or a peer, or still calls this node.
    package func isRunning(_ node: NodeID) -> Bool {
        status(of: node) != nil || callers.contains(node) || peerStatuses.contains { $0.connects(to: node.raw) }
    }

    /// Whether each responding node connects to every other.
    package var isFullyConnected: Bool {
        let statuses = allStatuses
        return statuses.allSatisfy { status in
            statuses.allSatisfy { $0.id == status.id || status.connects(to: $0.id) }
        }
    }

    /// Returns the peers that connect to a node, and to which it cannot connect. If it reaches other nodes, and nobody
    /// reaches a peer, then the fault is that peer's, and the peer is left out.
    package func blockedPeers(of status: NodeStatus) -> [UInt64] {
        guard status.isInConsensus else { return [] }
        let statuses = allStatuses
        var inbound = Set(statuses.filter { $0.connects(to: status.id) }.map(\.id))
        if status.id == localStatus.id { inbound.formUnion(callers.map(\.raw)) }
        return inbound.subtracting(status.heard).sorted().filter { peer in
            status.heard.isEmpty || statuses.contains { $0.connects(to: peer) }
        }
    }
}

extension NodeStatus {
    fileprivate func connects(to peer: UInt64) -> Bool { heard.contains(peer) }
}
