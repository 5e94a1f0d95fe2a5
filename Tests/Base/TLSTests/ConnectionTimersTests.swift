import NIOCore
import NIOEmbedded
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
