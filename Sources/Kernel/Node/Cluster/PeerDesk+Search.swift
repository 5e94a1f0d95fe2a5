internal import ClusterIdentity
internal import Encodings
internal import Logging
internal import NIOCore
internal import PeerLinks
internal import Raft

/// Discovers peers at the addresses in the `join` setting. A node that moves notifies the peers that it can reach, so
/// discovery matters only when all nodes have moved.
extension PeerDesk {
    /// Called every few seconds. It does not search while there is a leader, since the registry then learns every
    /// address.
    func searchPeers() {
        guard !isSearching else { return }
        let links = transport.statistics()
        let missing = linked.filter { links[$0.key]?.isUp != true }
        for peer in missing.keys { moves.setDiscoveredAddress(nil, for: peer) }
        guard node.board.facts.leader == nil, conflict == nil else { return }
        let taken = linked.filter { missing[$0.key] == nil }.values
        let candidates = configuration.joinAddresses.filter { $0 != peerAddress && !taken.contains($0) }
        let probes = candidates.map { address in probe(address, for: missing.filter { $0.value != address }.map(\.key))
        }
        isSearching = true
        EventLoopFuture.andAllComplete(probes, on: node.eventLoop).assumeIsolated().whenComplete { [self] _ in
            isSearching = false
        }
    }

    /// Determines which of `peers` is at `address`. The next search retries a failed probe.
    private func probe(_ address: NodeAddress, for peers: [NodeID]) -> EventLoopFuture<Void> {
        // At most one of the attempts can succeed, so suppress warnings about the others.
        var quiet = logger
        quiet.logLevel = .error
        let found = node.eventLoop.makeFutureWithTask { [identity, quiet, version = configuration.version] in
            try await PeerProbe.answering(
                at: peers.map { ($0, address) }, identity: identity, version: version, logger: quiet)
        }
        return found.assumeIsolated().map { [self] answering in
            for peer in answering where transport.statistics()[peer]?.isUp != true {
                logger.notice(
                    "a peer is found at an address of the setting join",
                    metadata: ["peer": "\(peer)", "address": "\(address)"])
                moves.setDiscoveredAddress(address, for: peer)
            }
        }.nonisolated()
    }
}
