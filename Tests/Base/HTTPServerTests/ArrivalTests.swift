import Synchronization
import Telemetry
import Testing

@testable import HTTPServer
@testable import HTTPSupport

@Suite struct ArrivalTests {
    private final class Clock: Sendable {
        let seconds = Atomic<UInt64>(0)

        func makeDetector() -> StallDetector { StallDetector { self.seconds.load(ordering: .relaxed) * 1_000_000_000 } }
        func advance(_ count: UInt64) { seconds.add(count, ordering: .relaxed) }
    }

    private let clock = Clock()

    @Test func `a busy loop has not stalled, but a blocked one has`() {
        let monitor = ArrivalMonitor(stalls: clock.makeDetector())
        let request = RequestArrival(at: monitor.earliestArrival, stalls: monitor.stalls)
        for _ in 0..<10 {
            clock.advance(1)
            monitor.heartbeat()
        }
        monitor.tick()
        #expect(!request.hasStalled)
        #expect(monitor.earliestArrival == 10_000_000_000, "later requests have not waited through the busy period")
        clock.advance(3)
        #expect(request.hasStalled)
        monitor.tick()
        #expect(request.hasStalled)
        #expect(!RequestArrival(at: monitor.earliestArrival, stalls: monitor.stalls).hasStalled)
    }

    @Test(arguments: [true, false])
    func `only a multi-step request gets a new timeout after a write`(isMultiStep: Bool) {
        let request = RequestArrival(at: 0, stalls: clock.makeDetector(), isMultiStep: isMultiStep)
        #expect(request.timeoutStart == 0)
        request.recordSuccessfulWrite()
        #expect(request.timeoutStart == (isMultiStep ? nil : 0))
    }

    @Test func `an answered request does not limit the tasks that it started`() async {
        let request = RequestArrival(at: 0, stalls: clock.makeDetector(), preparationSeconds: 30)
        clock.advance(60)
        await request.handle { #expect(RequestArrival.current?.timeoutStart == 30_000_000_000 && request.hasStalled) }
        #expect(request.timeoutStart == nil && !request.hasStalled)
    }

    @Test func `a backlog that keeps moving does not age`() {
        var backlog = InputBacklog()
        for tick in UInt64(0)..<100 {
            backlog.mark(unreadByteCount: 300_000, since: tick)
            backlog.receivedByteCount += 100_000
            let arrival = backlog.arrival(ofRequestEndingAt: backlog.receivedByteCount)
            #expect(arrival == max(tick, 2) - 2)
        }
    }

    @Test(arguments: [1, 30])
    func `a connection whose backlog never ends after a stall is closed`(tickCount: Int) throws {
        let connection = try TestConnection(FakeResponder())
        connection.handler.backlog.markStalled(since: 0)
        for _ in 0..<tickCount { connection.handler.backlog.mark(unreadByteCount: 1, since: 1) }
        try connection.receive(get("/"))
        #expect(connection.statuses == ["200"] && connection.isOutputClosed == (tickCount == 30))
    }

    @Test func `new bytes do not make a paused backlog younger`() {
        var backlog = InputBacklog()
        for tick in 1...100 { backlog.mark(unreadByteCount: tick * 100_000, since: UInt64(tick)) }
        let arrivals = [100_000, 10_000_000].map { backlog.arrival(ofRequestEndingAt: $0) }
        #expect(arrivals == [1, 100])
    }
}
