internal import Raft
package import State
internal import Synchronization
internal import Telemetry

/// This node's wall clock, checked against those of the other voters: no single clock decides what cannot be undone.
///
/// Peers report their time once a second, and the monotonic clock carries each report forward. Every question is decided anew from these, so a
/// jump of this node's clock shows in the first reading after it. Until peers have answered, nothing is confirmed.
///
/// Safe from any thread. Waiters are called outside the lock.
package final class ClusterClock: Sendable {
    private struct Waiter {
        let time: Timestamp?
        let deadline: Instant
        let resume: @Sendable (ClockVerdict) -> Void
    }

    private struct State {
        var tally = ClockTally()
        /// False for a node without links, which has only its own clock.
        var hasPeers = false
        /// By the monotonic clock.
        var heardAt: [NodeID: Int64] = [:]
        var waiters: [Waiter] = []
        var isClosed = false
    }

    /// Both clocks at one moment, in milliseconds.
    struct Reading {
        var wall: Int64
        var monotonic: Int64

        static var now: Self { Self(wall: WallClock.milliseconds, monotonic: Int64(BootClock.now.nanoseconds / 1_000_000)) }
        var offset: Int64 { wall - monotonic }
    }

    /// How long the report of a peer counts that has fallen silent, in milliseconds.
    private static let reportAgeMax: Int64 = 15_000
    /// A wall clock that moves further against the monotonic one has been set, in milliseconds.
    private static let jitterMax: Int64 = 1_000
    private static let noOffset = Int64.min

    private let id: NodeID
    private let read: @Sendable () -> Reading
    private let state = Mutex(State())
    /// The offset that a majority confirmed last. Outside the lock, since each request of a client reads it.
    private let trustedOffset = Atomic<Int64>(ClusterClock.noOffset)

    init(of id: NodeID, read: @escaping @Sendable () -> Reading = { .now }) {
        self.id = id
        self.read = read
    }

    // MARK: The time

    /// The wall clock's time while that is confirmed; else the majority's, as last known. Nil until a majority has agreed on one.
    package var trustedNow: Timestamp? {
        let reading = read()
        let known = trustedOffset.load(ordering: .relaxed)
        if known != Self.noOffset, abs(reading.offset - known) <= Self.jitterMax { return Timestamp(millisecondsSince1970: reading.wall) }
        let offset = state.withLock { trust(&$0, reading) }
        return offset.map { Timestamp(millisecondsSince1970: reading.monotonic + $0) }
    }

    /// The best time that this node knows.
    package var now: Timestamp { trustedNow ?? Timestamp(millisecondsSince1970: read().wall) }

    // MARK: Verdicts

    /// On this node's wall clock, at this moment.
    package var verdict: ClockVerdict { verdict(on: nil) }

    /// Confirmed only if both this node's wall clock and `time` are.
    ///
    /// - Parameter time: What an act is about to use as the present.
    package func verdict(on time: Timestamp?) -> ClockVerdict {
        let reading = read()
        return state.withLock { judge(time, &$0, reading) }
    }

    /// Whether the wall clock is confirmed, or still shows the time that a majority confirmed last. Of two clocks in dispute, it tells the one that
    /// has not jumped. Good enough for serving reads, not for anything irreversible.
    package var isPlausible: Bool {
        let reading = read()
        return state.withLock { state in
            guard let trusted = trust(&state, reading) else { return false }
            return judge(nil, &state, reading) != .wrong && ClockTally.agree(trusted, reading.offset)
        }
    }

    /// The clocks that are known, this node's included.
    var reports: [NodeID: ClockReport] {
        let reading = read()
        var tally = state.withLock { $0.tally }
        tally.offsets[id] = reading.offset
        return tally.offsets.mapValues { ClockReport(verdict: tally.verdict(on: $0), millisecondsAhead: $0 - reading.offset) }
    }

    /// Calls `resume` once: when ``verdict(on:)`` is confirmed or wrong, or with what it is at the deadline.
    func whenDecided(on time: Timestamp?, until deadline: Instant, _ resume: @escaping @Sendable (ClockVerdict) -> Void) {
        let reading = read()
        let verdict: ClockVerdict? = state.withLock { state in
            let verdict = judge(time, &state, reading)
            if verdict == .confirmed || verdict == .wrong || state.isClosed { return verdict }
            state.waiters.append(Waiter(time: time, deadline: deadline, resume: resume))
            return nil
        }
        if let verdict { resume(verdict) }
    }

    /// Calls `body` when a majority confirms this node's clock, unless it finds the clock wrong first.
    package func whenConfirmed(_ body: @escaping @Sendable () -> Void) {
        whenDecided(on: nil, until: Instant(nanoseconds: .max)) { if $0 == .confirmed { body() } }
    }

    private func judge(_ time: Timestamp?, _ state: inout State, _ reading: Reading) -> ClockVerdict {
        guard state.hasPeers else { return .confirmed }
        state.tally.offsets[id] = reading.offset
        let own = state.tally.verdict(on: reading.offset)
        guard own == .confirmed, let time else { return own }
        return state.tally.verdict(on: time.millisecondsSince1970 - reading.monotonic) == .confirmed ? .confirmed : .wrong
    }

    /// Brings ``trustedOffset`` up to date, and returns it.
    private func trust(_ state: inout State, _ reading: Reading) -> Int64? {
        if let offset = judge(nil, &state, reading) == .confirmed ? reading.offset : state.tally.confirmedOffset {
            trustedOffset.store(offset, ordering: .relaxed)
        }
        let offset = trustedOffset.load(ordering: .relaxed)
        return offset == Self.noOffset ? nil : offset
    }

    // MARK: What the links learn

    /// Says whose clocks count. Call it before anything is proposed, and some times a second: it also ends old reports and overdue waits.
    func follow(_ membership: Membership) {
        update { state, reading in
            state.hasPeers = true
            state.tally.membership = membership
            for (peer, heardAt) in state.heardAt where reading.monotonic - heardAt > Self.reportAgeMax {
                state.tally.offsets[peer] = nil
                state.heardAt[peer] = nil
            }
        }
    }

    /// - Parameter time: What the peer's clock shows; nil when the link to the peer is lost.
    func note(_ time: Timestamp?, of peer: NodeID) {
        update { state, reading in
            state.tally.offsets[peer] = time.map { $0.millisecondsSince1970 - reading.monotonic }
            state.heardAt[peer] = reading.monotonic
        }
    }

    /// Nobody waits from now on.
    func close() { update { state, _ in state.isClosed = true } }

    private func update(_ change: (inout State, Reading) -> Void) {
        let reading = read()
        let now = Instant(nanoseconds: UInt64(reading.monotonic) * 1_000_000)
        let decided: [(Waiter, ClockVerdict)] = state.withLock { state in
            change(&state, reading)
            _ = trust(&state, reading)
            var decided: [(Waiter, ClockVerdict)] = []
            for waiter in exchange(&state.waiters, with: []) {
                let verdict = judge(waiter.time, &state, reading)
                if verdict == .confirmed || verdict == .wrong || state.isClosed || waiter.deadline <= now {
                    decided.append((waiter, verdict))
                } else {
                    state.waiters.append(waiter)
                }
            }
            return decided
        }
        for (waiter, verdict) in decided { waiter.resume(verdict) }
    }
}

/// One node's clock, as this node sees it.
package struct ClockReport: Sendable {
    package var verdict: ClockVerdict
    /// Of this node's clock.
    package var millisecondsAhead: Int64
}

extension Mutation {
    /// What the mutation claims to be the present. Nil for a command that ends long work, and carries the time of its beginning.
    var claimedPresent: Timestamp? { command.value.claimsPresent ? at : nil }
}
