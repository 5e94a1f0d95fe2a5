internal import Synchronization

/// Detects that a thread has not run for a while: it was blocked, its process was stopped, or its machine suspended.
///
/// That thread calls ``heartbeat()`` from a timer and between units of work, so that being busy is not a stall. Any
/// thread may query the detector.
package final class StallDetector: Sendable {
    /// A longer gap between two heartbeats is a stall.
    package static let thresholdNanoseconds: UInt64 = 2_000_000_000
    package static let heartbeatIntervalNanoseconds: Int64 = 500_000_000

    package let now: @Sendable () -> UInt64
    private let lastHeartbeat: Atomic<UInt64>
    private let lastStallEnd = Atomic<UInt64>(0)

    package init(now: @escaping @Sendable () -> UInt64 = { MonotonicClock.nanosecondsSinceBoot }) {
        self.now = now
        lastHeartbeat = Atomic(now())
    }

    /// - Returns: The current time and, if a stall has just ended, its start.
    package func heartbeat() -> (time: UInt64, stallStart: UInt64?) {
        let time = now()
        let previous = lastHeartbeat.load(ordering: .relaxed)
        let endsStall = time > previous + Self.thresholdNanoseconds
        if endsStall { lastStallEnd.store(time, ordering: .relaxed) }
        lastHeartbeat.store(time, ordering: .releasing)
        return (time, endsStall ? previous : nil)
    }

    /// Whether a stall has ended after `time`, or is still going on.
    package func hasStalled(since time: UInt64) -> Bool {
        now() > lastHeartbeat.load(ordering: .acquiring) + Self.thresholdNanoseconds
            || lastStallEnd.load(ordering: .relaxed) > time
    }
}
