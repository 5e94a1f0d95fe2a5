internal import Synchronization
internal import Telemetry

/// The time that the cluster would have if its clocks had not jumped (time.md T2 to T6).
///
/// It runs by the boot clock, which also counts a suspension, and follows the confirmed wall clock through steps of up
/// to a day. Whoever deletes by age compares the very time that it acts on, so no deletion can precede the notice of a
/// jump. A row in the log could not promise that; the nodes exchange ``Report``s along with their clocks instead.
///
/// Thread-safe. Reports no jump until it is started.
package final class SteadyClock: Sendable {
    /// The clock as a node sends and stores it.
    package struct Report: Codable, Equatable, Sendable {
        /// Rises whenever a jump ends, so that a node that has missed the end cannot revive the jump.
        package var generation: UInt32
        /// Milliseconds since 1970; nil if the clock is not set.
        package var time: Int64?
        /// How long the clock has run on any node, in seconds.
        package var age: UInt32

        package init(generation: UInt32 = 0, time: Int64? = nil, age: UInt32 = 0) {
            self.generation = generation
            self.time = time
            self.age = age
        }
    }

    private struct State {
        var isStarted = false
        var generation: UInt32 = 0
        /// Milliseconds ahead of the boot clock.
        var offset: Int64?
        /// The boot clock's reading at age 0.
        var setAt: Int64 = 0
        /// The boot clock's reading when ``offset`` last followed the wall clock.
        var followedAt: Int64 = 0
        var hasSeenJump = false

        func report(at uptime: Int64) -> Report {
            guard let offset else { return Report(generation: generation) }
            return Report(
                generation: generation, time: uptime + offset, age: UInt32(clamping: (uptime - setAt) / 1_000))
        }

        mutating func adopt(_ report: Report, at uptime: Int64) {
            generation = report.generation
            offset = report.time.map { Timestamp(millisecondsSince1970: $0).millisecondsSince1970 - uptime }
            setAt = uptime - Int64(report.age) * 1_000
            followedAt = uptime
            hasSeenJump = false
        }

        func steadyTime(ifJumpedTo time: Timestamp, at uptime: Int64) -> Timestamp? {
            guard let offset, abs(time.millisecondsSince1970 - uptime - offset) > SteadyClock.stepMillisecondsMax else {
                return nil
            }
            return Timestamp(millisecondsSince1970: uptime + offset)
        }
    }

    /// The largest step of the wall clock that is not a jump.
    package static let stepMillisecondsMax = Timestamp.millisecondsPerDay

    private let uptime: @Sendable () -> Int64
    private let state = Mutex(State())

    /// - Parameter uptime: Reads the boot clock, in milliseconds.
    init(uptime: @escaping @Sendable () -> Int64 = { Int64(MonotonicClock.nanosecondsSinceBoot / 1_000_000) }) {
        self.uptime = uptime
    }

    // MARK: Queries

    /// Returns the steady time if the wall-clock reading `now` is more than a day away from it.
    package func steadyTime(ifJumpedTo now: Timestamp) -> Timestamp? {
        state.withLock { $0.steadyTime(ifJumpedTo: now, at: uptime()) }
    }

    /// Whether deleting by age must wait: the clock has jumped, or this node cannot tell yet.
    package func holdsDeletions(at now: Timestamp) -> Bool {
        state.withLock { $0.isStarted && ($0.offset == nil || $0.steadyTime(ifJumpedTo: now, at: uptime()) != nil) }
    }

    /// Returns `now`, or the steady time after a jump backward. A period that starts then keeps its length when the
    /// clock returns.
    package func latestTime(_ now: Timestamp) -> Timestamp { max(now, steadyTime(ifJumpedTo: now) ?? now) }

    package var report: Report { state.withLock { $0.report(at: uptime()) } }

    /// What must outlast a restart. It has a time only during a jump, since downtime would look like one.
    package var durableReport: Report {
        state.withLock { $0.hasSeenJump ? $0.report(at: uptime()) : Report(generation: $0.generation) }
    }

    // MARK: Updates

    /// - Parameter stored: The last ``durableReport``.
    package func start(from stored: Report) {
        state.withLock { state in
            state.isStarted = true
            state.adopt(stored, at: uptime())
            state.hasSeenJump = stored.time != nil
        }
    }

    /// Takes a reading of the wall clock.
    ///
    /// - Parameter isConfirmed: Whether a majority agrees with `now`.
    package func observe(_ now: Timestamp, isConfirmed: Bool) {
        state.withLock { state in
            let uptime = uptime()
            if state.steadyTime(ifJumpedTo: now, at: uptime) != nil {
                state.hasSeenJump = true
            } else if state.isStarted, isConfirmed {
                if exchange(&state.hasSeenJump, with: false) { state.generation &+= 1 }
                if state.offset == nil { state.setAt = uptime }
                // Follows gradually, so that a quick series of smaller steps adds up to a jump.
                let target = now.millisecondsSince1970 - uptime
                let offset = state.offset ?? target
                let changeMax = uptime - state.followedAt
                state.offset = min(max(target, offset - changeMax), offset + changeMax)
                state.followedAt = uptime
            }
        }
    }

    /// Adopts a peer's clock if it is of a later generation, or has run longer. A node that started during a jump thus
    /// learns of it, and one paused virtual machine does not pass for a jump of the cluster.
    package func merge(_ peer: Report) {
        state.withLock { state in
            let uptime = uptime()
            let own = state.report(at: uptime)
            guard state.isStarted, peer.time != nil, peer.generation >= own.generation,
                peer.generation > own.generation || own.time == nil || peer.age > own.age
            else { return }
            state.adopt(peer, at: uptime)
        }
    }

    /// Ends a jump on the operator's word that `now` is right.
    package func confirm(_ now: Timestamp) {
        state.withLock {
            $0.adopt(Report(generation: $0.generation &+ 1, time: now.millisecondsSince1970), at: uptime())
        }
    }
}
