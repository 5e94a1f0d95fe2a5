internal import NIOCore
internal import Telemetry

/// Counts unsent responses against their caller's share of the ``MemoryBudget``.
extension HTTPConnectionHandler {
    /// The memory for a response's headers and bookkeeping.
    private static let responseOverheadByteCount = 512

    /// Reserves memory for a buffer that must wait. Closes the connection if its caller has no memory left.
    func reserveOrClose(_ byteCount: Int) -> MemoryBudget.Reservation? {
        let owner = connection.memoryOwner ?? .anonymous(from: remoteAddress?.addressText)
        let reservation = memory.reserve(byteCount + Self.responseOverheadByteCount, for: owner, limit: .hard)
        if reservation == nil { drop(for: .memoryLimit) }
        return reservation
    }

    /// Closes the connection, and reports why.
    func drop(for reason: DroppedConnections.Reason) {
        guard phase < .closed else { return }
        recordDrop(for: reason)
        close()
    }

    func recordDrop(for reason: DroppedConnections.Reason) {
        DroppedConnections.shared.record(configuration.listener, reason, from: remoteAddress?.addressText)
    }
}
