internal import Telemetry

extension Finding {
    /// How long the finding outlasts the last dropped connection.
    private static let dropMemoryNanoseconds: UInt64 = 30_000_000_000

    /// Reports the listeners that have recently reached a limit. A write timeout concerns only its own client.
    static func droppedConnections(onNode id: some BinaryInteger) -> [Finding] {
        let now = MonotonicClock.nanoseconds
        let causes = DroppedConnections.shared.tallies.filter { tally in
            tally.reason != .writeTimeout && tally.lastDroppedAt.map { now < $0 + dropMemoryNanoseconds } == true
        }.map { "\($0.reason.rawValue) of the \($0.listener.rawValue) listener" }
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
