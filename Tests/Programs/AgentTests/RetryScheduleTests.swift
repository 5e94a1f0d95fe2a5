import Testing

@testable import HTTPClient
@testable import Agent

@Suite("The agent's schedule")
struct RetryScheduleTests {
    private let start = ContinuousClock.now

    @Test("credentials are renewed at half their lifetime, and a key without expiry is reread")
    func renewal() {
        #expect(RetrySchedule.renewalPause(lifetime: 3_600) == .seconds(1_800))
        #expect(RetrySchedule.renewalPause(lifetime: 900) == .seconds(450))
        #expect(RetrySchedule.renewalPause(lifetime: nil) == .seconds(60))
    }

    @Test("the agent still pauses if clock skew makes credentials look expired", arguments: [0, 1, -90_000])
    func wrongClock(lifetime: Int64) { #expect(RetrySchedule.renewalPause(lifetime: lifetime) == .seconds(10)) }

    @Test("backoff doubles up to a minute and resets after a success")
    func backOff() {
        var schedule = RetrySchedule(nextRunAt: start)
        let pauses = (0..<8).map { _ in
            schedule.recordFailure(at: start, jitter: 0)
            return start.duration(to: schedule.nextRunAt)
        }
        #expect(pauses == [1, 2, 4, 8, 16, 32, 60, 60].map { .seconds($0) })
        schedule.recordSuccess(at: start, interval: .seconds(100), jitter: 0)
        #expect(start.duration(to: schedule.nextRunAt) == .seconds(100))
        schedule.recordFailure(at: start, jitter: 0)
        #expect(start.duration(to: schedule.nextRunAt) == .seconds(1))
    }

    @Test("an outage of any length is retried within two seconds, and refusals after it back off from there")
    func outage() {
        var schedule = RetrySchedule(nextRunAt: start)
        let pauses = [true, true, true, true, false, false, true, false].map { isOutage in
            schedule.recordFailure(at: start, isOutage: isOutage, jitter: 0)
            return start.duration(to: schedule.nextRunAt)
        }
        #expect(pauses == [1, 2, 2, 2, 2, 4, 2, 8].map { .seconds($0) })
    }

    @Test("jitter keeps agents from polling in lockstep")
    func jitter() {
        var schedule = RetrySchedule(nextRunAt: start)
        schedule.recordSuccess(at: start, interval: .seconds(100), jitter: 1)
        #expect(start.duration(to: schedule.nextRunAt) == .seconds(90))
        schedule.recordFailure(at: start, jitter: 1)
        #expect(start.duration(to: schedule.nextRunAt) == .milliseconds(500))
    }
}
