import Synchronization
import Testing

@testable import State

struct SteadyClockTests {
    /// A started node whose boot clock the test advances.
    private final class Machine {
        private final class Uptime: Sendable { let milliseconds = Mutex<Int64>(0) }

        private let uptime = Uptime()
        let clock: SteadyClock

        init(stored: SteadyClock.Report = .init(), confirmedAt time: Timestamp? = nil) {
            clock = SteadyClock { [uptime] in uptime.milliseconds.withLock { $0 } }
            clock.start(from: stored)
            if let time { clock.observe(time, isConfirmed: true) }
        }

        func run(hours: Int64) { uptime.milliseconds.withLock { $0 += hours * 3_600_000 } }
    }

    private func hour(_ hours: Int64) -> Timestamp {
        Timestamp(millisecondsSince1970: 1_800_000_000_000 + hours * 3_600_000)
    }

    @Test("a step of over a day holds before anybody has observed it", arguments: [-9_000, -25, -24, 0, 24, 25, 9_000])
    func holdsAtOnce(step: Int64) {
        let clock = Machine(confirmedAt: hour(0)).clock
        #expect(clock.holdsDeletions(at: hour(step)) == (abs(step) > 24))
        #expect(clock.latestTime(hour(step)) == hour(step < -24 ? 0 : step))
    }

    @Test("smaller steps add up, unless they are far apart", arguments: [0, 24])
    func smallerSteps(hoursApart: Int64) {
        let node = Machine(confirmedAt: hour(0))
        node.run(hours: hoursApart)
        node.clock.observe(hour(hoursApart + 23), isConfirmed: true)
        #expect(node.clock.holdsDeletions(at: hour(hoursApart + 46)) == (hoursApart == 0))
    }

    @Test("a started clock holds until a time is confirmed")
    func holdsUntilSet() {
        let clock = Machine().clock
        clock.observe(hour(0), isConfirmed: false)
        #expect(clock.holdsDeletions(at: hour(0)) && !SteadyClock().holdsDeletions(at: hour(0)))
    }

    @Test("neither a suspension nor downtime is a jump")
    func suspension() {
        let laptop = Machine(confirmedAt: hour(0))
        laptop.run(hours: 500)
        #expect(!laptop.clock.holdsDeletions(at: hour(500)))
        #expect(
            !Machine(stored: laptop.clock.durableReport, confirmedAt: hour(900)).clock.holdsDeletions(at: hour(900)))
    }

    @Test("a jump outlasts a restart and a partial correction", arguments: [-9_000, 9_000])
    func restart(step: Int64) {
        let node = Machine(confirmedAt: hour(0))
        node.clock.observe(hour(step), isConfirmed: true)
        node.run(hours: 72)
        for (error, holds) in [(step, true), (step / 2, true), (0, false)] {
            let restarted = Machine(stored: node.clock.durableReport, confirmedAt: hour(73 + error))
            #expect(restarted.clock.holdsDeletions(at: hour(73 + error)) == holds)
        }
    }

    @Test("a node that starts during a jump learns of it", arguments: [false, true])
    func newcomer(hasOwnMajority: Bool) {
        let witness = Machine(confirmedAt: hour(0))
        witness.run(hours: 1)
        let newcomer = Machine(confirmedAt: hasOwnMajority ? hour(900) : nil)
        witness.clock.merge(newcomer.clock.report)
        newcomer.clock.merge(witness.clock.report)
        #expect([witness, newcomer].allSatisfy { $0.clock.steadyTime(ifJumpedTo: hour(900)) == hour(1) })
    }

    @Test("one paused machine causes no hold")
    func pausedMinority() {
        let paused = Machine(confirmedAt: hour(0))
        let running = Machine(confirmedAt: hour(0))
        running.run(hours: 72)
        paused.clock.observe(hour(72), isConfirmed: false)
        running.clock.merge(paused.clock.report)
        paused.clock.merge(running.clock.report)
        #expect([paused, running].allSatisfy { !$0.clock.holdsDeletions(at: hour(72)) })
    }

    @Test("a node that has missed the end of a jump does not revive it", arguments: [false, true])
    func missedEnd(isConfirmedByOperator: Bool) {
        let node = Machine(confirmedAt: hour(0))
        node.run(hours: 1)
        node.clock.observe(hour(900), isConfirmed: true)
        let absent = Machine(stored: node.clock.durableReport)
        if isConfirmedByOperator {
            node.clock.confirm(hour(900))
        } else {
            node.clock.observe(hour(1), isConfirmed: true)
        }
        let restarted = Machine(stored: node.clock.durableReport, confirmedAt: hour(2_000))
        restarted.clock.merge(absent.clock.report)
        absent.clock.merge(restarted.clock.report)
        #expect([absent, restarted].allSatisfy { !$0.clock.holdsDeletions(at: hour(2_000)) })
    }
}
