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
    func discoverPeers() {
        guard !isSearching else { return }
        let links = transport.statistics()
        let disconnectedPeers = linked.filter { links[$0.key]?.isUp != true }
        for peer in disconnectedPeers.keys { moves.setDiscoveredAddress(nil, for: peer) }
        guard node.board.facts.leader == nil, conflict == nil else { return }
        let connectedAddresses = linked.filter { disconnectedPeers[$0.key] == nil }.values
        let candidates = configuration.joinAddresses.filter { $0 != peerAddress && !connectedAddresses.contains($0) }
        let probes = candidates.map { address in
            probe(address, for: disconnectedPeers.filter { $0.value != address }.map(\.key))
        }
        isSearching = true
        EventLoopFuture.andAllComplete(probes, on: node.eventLoop).assumeIsolated().whenComplete { [self] _ in
            isSearching = false
        }
    }

    /// Determines which of `peers` is at `address`. The next search retries a failed probe.
    private func probe(_ address: NodeAddress, for peers: [NodeID]) -> EventLoopFuture<Void> {
        // At most one of the attempts can succeed, so suppress warnings about the others.
        var quietLogger = logger
        quietLogger.logLevel = .error
        let probeResult = node.eventLoop.makeFutureWithTask {
            [identity = shownIdentity, quietLogger, version = configuration.version] in
            try await PeerProbe.answering(
                at: peers.map { ($0, address) }, identity: identity, version: version, logger: quietLogger)
        }
        return probeResult.assumeIsolated().map { [self] respondingPeers in
            for peer in respondingPeers where transport.statistics()[peer]?.isUp != true {
                logger.notice(
                    "a peer is found at an address of the setting join",
                    metadata: ["peer": "\(peer)", "address": "\(address)"])
                moves.setDiscoveredAddress(address, for: peer)
            }
        }.nonisolated()
    }
}
