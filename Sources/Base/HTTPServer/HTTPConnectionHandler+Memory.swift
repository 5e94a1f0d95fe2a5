internal import NIOCore
internal import Telemetry

/// Counts unsent responses against their caller's share of the ``MemoryBudget``.
extension HTTPConnectionHandler {
    /// The memory for a response's headers and bookkeeping.
    private static let responseOverheadByteCount = 512
    /// Separate from the share of unsigned calls, so that unread pages cannot throttle those.
    private static let anonymousOutputShare = CallerShare(account: "anonymous output", caller: "")

    /// Reserves memory for a buffer that must wait. Closes the connection if its caller has no memory left.
    ///
    /// Clients without credentials cannot be told apart, so the one that has waited longest makes room.
    func reserveOrClose(_ bufferByteCount: Int, for owner: (any ResponseOwner)?) -> MemoryBudget.Reservation? {
        guard phase < .closed else { return nil }
        let byteCount = bufferByteCount + Self.responseOverheadByteCount
        var reservation: MemoryBudget.Reservation?
        if let share = owner?.callerShare {
            reservation = memory.reserve(byteCount, for: share, limit: .hard)
        } else if anonymousOutput.resize(to: anonymousOutputByteCount + byteCount) {
            anonymousOutputByteCount += byteCount
            reservation = memory.reserve(byteCount, for: Self.anonymousOutputShare, limit: .unlimited)
        }
        if reservation == nil { drop(for: .memoryLimit) }
        return reservation
    }

    func releaseAnonymousOutputIfSent() {
        guard anonymousOutputByteCount > 0, outstandingFlushCount == 0, slots.isEmpty else { return }
        anonymousOutputByteCount = 0
        anonymousOutput.release()
    }

    /// Counts the oldest running call, which may have been part of the closing connection's fixed cost. Later ones
    /// were pipelined, and are counted already.
    func reserveForAbandonedCall() {
        guard !slots.isEmpty, slots.first?.response == nil else { return }
        let share = connection.caller ?? .anonymous(from: remoteAddress?.addressText)
        abandonedCall = (firstSlotNumber, memory.reserve(MemoryBudget.uncountedByteCountMax, for: share, limit: .hard))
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
