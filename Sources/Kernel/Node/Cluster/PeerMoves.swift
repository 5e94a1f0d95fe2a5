internal import Encodings
internal import Raft
internal import State

/// Peers that have said that they are elsewhere than the registry says: a node that restarts at another address tells those that it reaches.
///
/// What a peer has said holds until the registry says something new.
struct PeerMoves {
    private var moves: [NodeID: (from: NodeAddress, to: NodeAddress)] = [:]
    /// Where those are that had no record yet when they said it.
    private(set) var newcomers: [NodeID: NodeAddress] = [:]

    /// Where a search has found peers. These never reach the registry, since such an address may be a load balancer's.
    private var discoveredAddresses: [NodeID: NodeAddress] = [:]

    /// The peer is dialled at `address` until it says where it is. Nil forgets the address.
    mutating func setDiscoveredAddress(_ address: NodeAddress?, for peer: NodeID) { discoveredAddresses[peer] = address }

    /// A peer says where it is.
    ///
    /// - Parameter record: What the registry says of it, if anything.
    mutating func note(_ address: NodeAddress, of peer: NodeID, _ record: NodeRecord?) {
        discoveredAddresses[peer] = nil
        newcomers[peer] = record == nil ? address : nil
        moves[peer] = record.flatMap { $0.peerAddress == address ? nil : ($0.peerAddress, address) }
    }

    /// Where to dial a peer.
    func address(of record: NodeRecord) -> NodeAddress { discoveredAddresses[record.id] ?? statedAddress(of: record) }

    private func statedAddress(of record: NodeRecord) -> NodeAddress {
        guard let move = moves[record.id], move.from == record.peerAddress else { return record.peerAddress }
        return move.to
    }

    /// What the registry should be told: others may not be among those that the peer reaches.
    func news(_ nodes: [NodeRecord]) -> [UpdateNode] {
        nodes.compactMap { record in
            let address = statedAddress(of: record)
            return record.state == .active && address != record.peerAddress ? UpdateNode(id: record.id, peerAddress: address) : nil
        }
    }
}
