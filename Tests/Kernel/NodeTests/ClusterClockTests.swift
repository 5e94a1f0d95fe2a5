import Raft
import Synchronization
import Testing

@testable import Node

@testable import State

private let minute: Int64 = 60_000
private let day: Int64 = 86_400_000

@Suite("Voting on the time")
struct ClockTallyTests {
    /// - Parameter minutes: Each voter's clock offset, starting with node 1; nil for a voter that does not respond.
    private func verdicts(_ minutes: [Int64?]) -> [ClockVerdict] {
        let voters = minutes.indices.map { NodeID(UInt64($0 + 1)) }
        var tally = ClockTally(membership: Membership(voters: voters))
        for (voter, offset) in zip(voters, minutes) { tally.offsets[voter] = offset.map { $0 * minute } }
        return minutes.compactMap { $0 }.map { tally.verdict(on: $0 * minute) }
    }

    @Test("a clock more than five minutes ahead of or behind the majority is wrong")
    func majority() {
        #expect(verdicts([0, 0, 5]) == [.confirmed, .confirmed, .confirmed])
        #expect(verdicts([0, 0, 6]) == [.confirmed, .confirmed, .wrong])
        #expect(verdicts([-6, 0, 0]) == [.wrong, .confirmed, .confirmed])
        #expect(verdicts([0, 0, 0, 60, 60]) == [.confirmed, .confirmed, .confirmed, .wrong, .wrong])
    }

    @Test("a single voter confirms itself, and two voters must agree")
    func small() {
        #expect(verdicts([1_000_000]) == [.confirmed])
        #expect(verdicts([0, 4]) == [.confirmed, .confirmed])
        #expect(verdicts([0, nil]) == [.unconfirmed])
        #expect(verdicts([0, 6]) == [.disputed, .disputed])
    }

    @Test("without a majority no clock counts as wrong, so that a node can still lead")
    func dispute() {
        #expect(verdicts([0, 60, nil]) == [.disputed, .disputed])
        #expect(verdicts([0, 60, 120]) == [.disputed, .disputed, .disputed])
    }

    @Test("learners have no vote, and a joint membership needs both majorities")
    func membership() {
        let one = NodeID(1)
        let two = NodeID(2)
        let three = NodeID(3)
        var tally = ClockTally(
            membership: Membership(voters: [one], learners: [two, three]), offsets: [one: 0, two: day, three: day])
        #expect(tally.verdict(on: day) == .wrong)
        tally.membership = Membership(voters: [one, two, three], outgoing: [one])
        #expect(tally.verdict(on: day) == .disputed)
    }
}

@Suite("A node checks its clock against its peers'")
struct ClusterClockTests {
    /// Simulates node 1 of three. The test controls its wall clock and its monotonic clock.
    private final class Machine: Sendable {
        static let start: Int64 = 20_000 * day
        static let membership = Membership(voters: [NodeID(1), NodeID(2), NodeID(3)])

        private let reading = Mutex(ClusterClock.Reading(wall: Machine.start, monotonic: 0))
        private let decisions = Mutex<[ClockVerdict]>([])

        var trueTime: Timestamp { Timestamp(millisecondsSince1970: Self.start + reading.withLock { $0.monotonic }) }
        var decided: [ClockVerdict] { decisions.withLock { $0 } }

        func boot(connectedTo peers: [UInt64]) -> ClusterClock {
            let clock = ClusterClock(of: NodeID(1)) { self.reading.withLock { $0 } }
            clock.updateMembership(Self.membership)
            for peer in peers { clock.recordPeerTime(trueTime, of: NodeID(peer)) }
            return clock
        }

        func jump(_ milliseconds: Int64) { reading.withLock { $0.wall += milliseconds } }

        func advance(_ milliseconds: Int64) {
            reading.withLock {
                $0 = ClusterClock.Reading(wall: $0.wall + milliseconds, monotonic: $0.monotonic + milliseconds)
            }
        }

        func wait(for clock: ClusterClock, untilSecond second: UInt64 = 15) {
            clock.whenDecided(on: nil, until: Instant(nanoseconds: second * 1_000_000_000)) { verdict in
                self.decisions.withLock { $0.append(verdict) }
            }
        }
    }

    private let machine = Machine()

    @Test("a clock jump is detected at the next reading, without new peer responses", arguments: [8 * day, -8 * day])
    func jump(by milliseconds: Int64) {
        let clock = machine.boot(connectedTo: [2, 3])
        machine.advance(900)
        #expect(clock.verdict == .confirmed)
        machine.jump(milliseconds)
        #expect(clock.verdict == .wrong)
        #expect(!clock.isPlausible)
        #expect(clock.now == machine.trueTime)
        #expect(clock.verdict(on: machine.trueTime) == .wrong)
    }

    @Test("a time read during a jump is still refused after the clock recovers")
    func staleReading() {
        let clock = machine.boot(connectedTo: [2, 3])
        #expect(clock.verdict(on: machine.trueTime.adding(days: 8)) == .wrong)
        #expect(clock.verdict(on: machine.trueTime) == .confirmed)
    }

    @Test(
        "the clock starts unconfirmed, and waiters are notified once enough peers respond",
        arguments: [Int64(0), 8 * day])
    func start(off milliseconds: Int64) {
        machine.jump(milliseconds)
        let clock = machine.boot(connectedTo: [])
        machine.wait(for: clock)
        #expect(clock.verdict == .unconfirmed)
        #expect(clock.trustedNow == nil)
        #expect(!clock.isPlausible)
        #expect(machine.decided.isEmpty)
        for peer in [NodeID(2), NodeID(3)] { clock.recordPeerTime(machine.trueTime, of: peer) }
        #expect(machine.decided == [milliseconds == 0 ? .confirmed : .wrong])
        #expect(clock.trustedNow == machine.trueTime)
    }

    @Test("a wait ends at its deadline or when the node stops")
    func deadline() {
        let clock = machine.boot(connectedTo: [])
        machine.wait(for: clock, untilSecond: 15)
        machine.wait(for: clock, untilSecond: 60)
        machine.advance(15_000)
        clock.updateMembership(Machine.membership)
        #expect(machine.decided == [.unconfirmed])
        clock.close()
        machine.wait(for: clock)
        #expect(machine.decided == [.unconfirmed, .unconfirmed, .unconfirmed])
    }

    @Test("lost or silent peers confirm nothing, and the last confirmed time keeps advancing")
    func silence() {
        let clock = machine.boot(connectedTo: [2, 3])
        clock.recordPeerTime(nil, of: NodeID(2))
        #expect(clock.verdict == .confirmed)
        machine.advance(minute)
        clock.updateMembership(Machine.membership)
        #expect(clock.verdict == .unconfirmed)
        machine.jump(day)
        #expect(clock.now == machine.trueTime)
    }

    @Test("of two clocks in dispute, the one that has not jumped stays plausible")
    func dispute() {
        let clock = machine.boot(connectedTo: [2])
        clock.recordPeerTime(machine.trueTime.adding(days: 1), of: NodeID(2))
        #expect(clock.verdict == .disputed)
        #expect(clock.isPlausible)
        machine.jump(-day)
        #expect(!clock.isPlausible)
    }

    @Test("when the majority changes its clocks, the new time is accepted")
    func majorityMoves() {
        let clock = machine.boot(connectedTo: [2, 3])
        let later = machine.trueTime.adding(days: 1)
        machine.jump(day)
        clock.recordPeerTime(later, of: NodeID(2))
        #expect(clock.verdict == .confirmed)
        #expect(clock.now == later)
        #expect(clock.reports[NodeID(3)]?.verdict == .wrong)
        #expect(clock.reports[NodeID(3)]?.millisecondsAhead == -day)
    }
}
