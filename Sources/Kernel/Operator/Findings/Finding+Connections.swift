internal import Telemetry

extension Finding {
    /// How long the finding outlasts the last dropped connection.
    private static let dropMemoryNanoseconds: UInt64 = 30_000_000_000

    /// Reports why the node has recently closed connections.
    static func droppedConnections(onNode id: some BinaryInteger) -> [Finding] {
        let now = MonotonicClock.nanoseconds
        let recent = DroppedConnections.shared.tallies.filter { tally in
            tally.lastDroppedAt.map { now < $0 + dropMemoryNanoseconds } == true
        }
        return reachedLimits(recent, onNode: id) + proxyMismatches(recent, onNode: id)
    }

    private static func proxyMismatches(_ tallies: [DroppedConnections.Tally], onNode id: some BinaryInteger)
        -> [Finding]
    {
        let mismatches = tallies.compactMap { tally -> (cause: String, advice: String)? in
            let address = tally.lastAddress ?? "an address"
            return switch tally.reason {
            case .proxyHeaderMissing:
                (
                    "\(address) is in proxy-protocol-from, but sends no valid PROXY header",
                    "Make the balancer at \(address) send the header (HAProxy: send-proxy-v2), and clients on its "
                        + "machine call the balancer; or remove the address from the setting."
                )
            case .proxyHeaderUntrusted:
                (
                    "\(address) sends a PROXY header, but is not in proxy-protocol-from",
                    "Only if \(address) is your load balancer, add it to proxy-protocol-from and restart the node."
                )
            case .handshakeLimit, .connectionLimit, .memoryLimit, .writeTimeout, .clientLeft: nil
            }
        }
        guard !mismatches.isEmpty else { return [] }
        return [
            Finding(
                NodeFindingCode.proxyProtocolMismatch, subject: "node \(id)",
                text: "Node \(id) closes connections: \(mismatches.map(\.cause).joined(separator: "; ")).",
                advice: mismatches.map(\.advice).joined(separator: " "))
        ]
    }

    /// Leaves out write timeouts and abandoned requests, which concern only their own client.
    private static func reachedLimits(_ tallies: [DroppedConnections.Tally], onNode id: some BinaryInteger) -> [Finding]
    {
        let causes = tallies.filter { [.handshakeLimit, .connectionLimit, .memoryLimit].contains($0.reason) }
            .map { "\($0.reason.rawValue) of the \($0.listener.rawValue) listener" }
        guard !causes.isEmpty else { return [] }
        return [
            Finding(
                ClusterFindingCode.connectionsDropped, subject: "node \(id)",
                text: "The node closes connections to make room for other clients: \(causes.joined(separator: ", ")).",
                advice: "Look for 'connection dropped' in the node's log, and fix or block the client at that address. "
                    + "If your own clients reach the connection-limit of the api listener, raise connections-max.")
        ]
    }
}
