internal import Raft
package import State
internal import Synchronization
internal import Telemetry

/// This node's wall clock, checked against the other voters' clocks, so that no single clock can trigger an
/// irreversible action.
///
/// Peers report their time once a second, and the monotonic clock extrapolates each report. Every verdict is recomputed
/// from these reports, so a jump of this node's clock shows in the very next reading. Nothing is confirmed until peers
/// have reported.
///
/// Thread-safe. Waiters are called outside the lock.
package final class ClusterClock: Sendable {
    private struct Waiter {
        let time: Timestamp?
        let deadline: Instant
        let resume: @Sendable (ClockVerdict) -> Void
    }

    private struct State {
        var tally = ClockTally()
        /// False for a node without peer links, which has only its own clock.
        var hasPeers = false
        /// When each peer last reported, in milliseconds on the monotonic clock.
        var reportedAt: [NodeID: Int64] = [:]
        var waiters: [Waiter] = []
        var isClosed = false
    }

    /// The wall clock and the monotonic clock at the same moment, in milliseconds.
    struct Reading {
        var wall: Int64
        var monotonic: Int64

        static var now: Self {
            Self(wall: WallClock.milliseconds, monotonic: Int64(BootClock.now.nanoseconds / 1_000_000))
        }
        var offset: Int64 { wall - monotonic }
    }

    /// How long a silent peer's last report stays valid, in milliseconds.
    private static let reportAgeMax: Int64 = 15_000
    /// If the wall clock moves by more than this many milliseconds relative to the monotonic clock, it is assumed to
    /// have been set.
    private static let jitterMax: Int64 = 1_000
    private static let noOffset = Int64.min

    private let id: NodeID
    private let readClocks: @Sendable () -> Reading
    private let state = Mutex(State())
    /// The offset that a majority last confirmed. Kept outside the lock, since every client request reads it.
    private let trustedOffset = Atomic<Int64>(ClusterClock.noOffset)

    init(of id: NodeID, readClocks: @escaping @Sendable () -> Reading = { .now }) {
        self.id = id
        self.readClocks = readClocks
    }

    // MARK: Current time

    /// The wall-clock time while it is confirmed; otherwise the majority's last known time. Nil until a majority has
    /// agreed on a time.
    package var trustedNow: Timestamp? {
        let reading = readClocks()
        let lastTrustedOffset = trustedOffset.load(ordering: .relaxed)
        if lastTrustedOffset != Self.noOffset, abs(reading.offset - lastTrustedOffset) <= Self.jitterMax {
            return Timestamp(millisecondsSince1970: reading.wall)
        }
        let offset = state.withLock { updateTrustedOffset(&$0, reading) }
        return offset.map { Timestamp(millisecondsSince1970: reading.monotonic + $0) }
    }

    /// The trusted time if there is one; otherwise the local wall-clock time.
    package var now: Timestamp { trustedNow ?? Timestamp(millisecondsSince1970: readClocks().wall) }

    /// The median of the voters' clocks. Unlike ``now``, it does not follow a local error within the tolerated skew.
    package var medianNow: Timestamp {
        let reading = readClocks()
        let offset = state.withLock { state in
            computeVerdict(nil, &state, reading) == .confirmed ? state.tally.medianOffset : nil
        }
        return offset.map { Timestamp(millisecondsSince1970: reading.monotonic + $0) } ?? now
    }

    // MARK: Verdicts

    /// The current verdict on this node's wall clock.
    package var verdict: ClockVerdict { verdict(on: nil) }

    /// Returns `confirmed` only if both this node's wall clock and `time` are confirmed.
    ///
    /// - Parameter time: The time that an action is about to use as the current time.
    package func verdict(on time: Timestamp?) -> ClockVerdict {
        let reading = readClocks()
        return state.withLock { computeVerdict(time, &$0, reading) }
    }

    /// Whether the wall clock is confirmed, or still agrees with the time that a majority last confirmed. In a dispute
    /// between two clocks, this identifies the one that has not jumped. That suffices for serving reads, but not for
    /// anything irreversible.
    package var isPlausible: Bool {
        let reading = readClocks()
        return state.withLock { state in
            guard let trusted = updateTrustedOffset(&state, reading) else { return false }
            return computeVerdict(nil, &state, reading) != .wrong && ClockTally.agree(trusted, reading.offset)
        }
    }

    /// A report on each known clock, including this node's.
    var reports: [NodeID: ClockReport] {
        let reading = readClocks()
        var tally = state.withLock { $0.tally }
        tally.offsets[id] = reading.offset
        return tally.offsets.mapValues {
            ClockReport(verdict: tally.verdict(on: $0), millisecondsAhead: $0 - reading.offset)
        }
    }

    /// Calls `resume` once: as soon as ``verdict(on:)`` is `confirmed` or `wrong`, or with the current verdict at the
    /// deadline.
    func whenDecided(on time: Timestamp?, until deadline: Instant, _ resume: @escaping @Sendable (ClockVerdict) -> Void)
    {
        let reading = readClocks()
        let verdict: ClockVerdict? = state.withLock { state in
            let verdict = computeVerdict(time, &state, reading)
            if verdict == .confirmed || verdict == .wrong || state.isClosed { return verdict }
            state.waiters.append(Waiter(time: time, deadline: deadline, resume: resume))
            return nil
        }
        if let verdict { resume(verdict) }
    }

    /// Calls `body` when a majority confirms this node's clock, unless the clock is found to be wrong first.
    package func whenConfirmed(_ body: @escaping @Sendable () -> Void) {
        whenDecided(on: nil, until: Instant(nanoseconds: .max)) { if $0 == .confirmed { body() } }
    }

    private func computeVerdict(_ time: Timestamp?, _ state: inout State, _ reading: Reading) -> ClockVerdict {
        guard state.hasPeers else { return .confirmed }
        state.tally.offsets[id] = reading.offset
        let localVerdict = state.tally.verdict(on: reading.offset)
        guard localVerdict == .confirmed, let time else { return localVerdict }
        return state.tally.verdict(on: time.millisecondsSince1970 - reading.monotonic) == .confirmed
            ? .confirmed : .wrong
    }

    /// Brings ``trustedOffset`` up to date, and returns it.
    private func updateTrustedOffset(_ state: inout State, _ reading: Reading) -> Int64? {
        if let offset = computeVerdict(nil, &state, reading) == .confirmed
            ? reading.offset : state.tally.confirmedOffset
        {
            trustedOffset.store(offset, ordering: .relaxed)
        }
        let offset = trustedOffset.load(ordering: .relaxed)
        return offset == Self.noOffset ? nil : offset
    }

    // MARK: Updates from peers

    /// Sets the membership whose clocks count. Call it before anything is proposed, and then several times a second,
    /// because it also expires old reports and overdue waits.
    func updateMembership(_ membership: Membership) {
        update { state, reading in
            state.hasPeers = true
            state.tally.membership = membership
            for (peer, reportedAt) in state.reportedAt where reading.monotonic - reportedAt > Self.reportAgeMax {
                state.tally.offsets[peer] = nil
                state.reportedAt[peer] = nil
            }
        }
    }

    /// - Parameter time: The peer's wall-clock time; nil when the link to the peer is lost.
    func recordPeerTime(_ time: Timestamp?, of peer: NodeID) {
        update { state, reading in
            state.tally.offsets[peer] = time.map { $0.millisecondsSince1970 - reading.monotonic }
            state.reportedAt[peer] = reading.monotonic
        }
    }

    /// Resumes all waiters. Later waits return immediately.
    func close() { update { state, _ in state.isClosed = true } }

    private func update(_ change: (inout State, Reading) -> Void) {
        let reading = readClocks()
        let now = Instant(nanoseconds: UInt64(reading.monotonic) * 1_000_000)
        let resolvedWaiters: [(Waiter, ClockVerdict)] = state.withLock { state in
            change(&state, reading)
            _ = updateTrustedOffset(&state, reading)
            var resolvedWaiters: [(Waiter, ClockVerdict)] = []
            for waiter in exchange(&state.waiters, with: []) {
                let verdict = computeVerdict(waiter.time, &state, reading)
                if verdict == .confirmed || verdict == .wrong || state.isClosed || waiter.deadline <= now {
                    resolvedWaiters.append((waiter, verdict))
                } else {
                    state.waiters.append(waiter)
                }
            }
            return resolvedWaiters
        }
        for (waiter, verdict) in resolvedWaiters { waiter.resume(verdict) }
    }
}

/// One node's clock, as this node sees it.
package struct ClockReport: Sendable {
    package var verdict: ClockVerdict
    /// How far that clock is ahead of this node's.
    package var millisecondsAhead: Int64
}
