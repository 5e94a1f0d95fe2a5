import Glibc
import NIOCore
import NIOEmbedded
import NIOPosix
import Testing

@testable import TLS

struct ConnectionTimersTests {
    @Test func `each timer that is not cancelled fires once, at its deadline`() {
        let loop = EmbeddedEventLoop()
        let timers = ConnectionTimers()
        var fired: [UInt64] = []
        // 1 to 1,008, scrambled.
        let times = (1...1_008).map { UInt64($0 * 389 % 1_009) }
        let all = times.map { time in
            timers.schedule(at: .uptimeNanoseconds(time), on: loop) {
                #expect(loop.now == .uptimeNanoseconds(time))
                fired.append(time)
            }
        }
        for (time, timer) in zip(times, all) where time % 3 == 1 { timer.cancel() }
        loop.advanceTime(to: .uptimeNanoseconds(500))
        // Some of these have fired, and some are cancelled already.
        for (time, timer) in zip(times, all) where time % 5 == 0 { timer.cancel() }
        loop.advanceTime(by: .seconds(1))
        #expect(fired == times.sorted().filter { $0 % 3 != 1 && ($0 <= 500 || $0 % 5 != 0) })
    }

    @Test func `an action may cancel a timer that is due, and set another`() {
        let loop = EmbeddedEventLoop()
        let timers = ConnectionTimers()
        var fired: [String] = []
        var pair: [ConnectionTimers.Timer] = []
        pair = (0..<2).map { _ in
            timers.schedule(at: .uptimeNanoseconds(10), on: loop) {
                fired.append("one of the pair")
                for timer in pair { timer.cancel() }
                _ = timers.schedule(at: .uptimeNanoseconds(20), on: loop) { fired.append("later") }
            }
        }
        loop.advanceTime(to: .uptimeNanoseconds(19))
        #expect(fired == ["one of the pair"])
        loop.advanceTime(to: .uptimeNanoseconds(20))
        #expect(fired == ["one of the pair", "later"])
    }

    @Test func `stall checks do not move a deadline`() {
        let loop = EmbeddedEventLoop()
        let timers = ConnectionTimers(stallCheckInterval: .nanoseconds(10))
        var fired: [UInt64] = []
        for time: UInt64 in [95, 30, 3] {
            _ = timers.schedule(at: .uptimeNanoseconds(time), on: loop) { fired.append(loop.now.uptimeNanoseconds) }
        }
        loop.advanceTime(by: .seconds(1))
        #expect(fired == [3, 30, 95])
        #expect(timers.now(on: loop) == loop.now)
    }

    @Test func `a stall of the loop uses up only one interval of a timeout`() async throws {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let loop = group.next()
        let firedAt = loop.makePromise(of: NIODeadline.self)
        let stallEndedAt = try await loop.submit {
            let timers = ConnectionTimers(stallCheckInterval: .milliseconds(10))
            // Starts the stall checks before the clock is read.
            let pending = timers.schedule(at: loop.now + .hours(1), on: loop) {}
            _ = timers.schedule(at: timers.now(on: loop) + .milliseconds(50), on: loop) {
                pending.cancel()
                firedAt.succeed(loop.now)
            }
            usleep(100_000)
            return loop.now
        }.get()
        let remainingTime = try await firedAt.futureResult.get() - stallEndedAt
        #expect(remainingTime >= .milliseconds(40))
        try await group.shutdownGracefully()
    }

    @Test func `the event loop releases the timers once the last one is cancelled`() {
        let loop = EmbeddedEventLoop()
        weak var kept: ConnectionTimers?
        do {
            let timers = ConnectionTimers()
            kept = timers
            timers.schedule(at: .uptimeNanoseconds(10), on: loop) {}.cancel()
        }
        #expect(kept == nil)
    }
}
