internal import Logging
internal import Synchronization

/// Logs and counts the stalls of this process's event loops. Overlapping stalls count as one. Thread-safe.
package enum StallLog {
    private static let state = Mutex((count: 0, lastEnd: UInt64(0)))

    package static var count: Int { state.withLock { $0.count } }

    /// - Parameter stall: In nanoseconds since boot.
    static func record(_ stall: Range<UInt64>, to logger: Logger) {
        let isNew = state.withLock { state in
            guard stall.lowerBound >= state.lastEnd else { return false }
            state = (state.count + 1, stall.upperBound)
            return true
        }
        guard isNew else { return }
        logger.warning(
            "the node has stalled; writes that waited are dropped",
            metadata: ["duration.ms": "\(stall.count / 1_000_000)"])
    }
}
