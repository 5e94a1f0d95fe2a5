import Synchronization
import Testing

@testable import Providers

@Suite("Limits on outbound calls that unauthenticated requests can trigger", .timeLimit(.minutes(5)))
struct LimitsTests {
    private final class StartTimes: Sendable {
        let times = Mutex<[ContinuousClock.Instant]>([])

        func record() { times.withLock { $0.append(.now) } }
    }

    @Test("endpoint calls are limited by burst, rate and concurrency")
    func calls() {
        var limiter = ProviderCallLimiter()
        let start = ContinuousClock.now
        func admitted(at now: ContinuousClock.Instant, ending: Bool) -> Int {
            var count = 0
            while limiter.begin(at: now) {
                count += 1
                if ending { limiter.end() }
            }
            return count
        }
        #expect(admitted(at: start, ending: true) == 100)
        #expect(admitted(at: start + .seconds(1), ending: true) == 20)
        #expect(admitted(at: start + .seconds(60), ending: false) == 64)
    }

    @Test("callers share fetches, and each gets one that started after it arrived")
    func sharing() async throws {
        let pacer = FetchRateLimiter(issuerInterval: .milliseconds(100), globalInterval: .zero)
        let fetches = StartTimes()
        let start = ContinuousClock.now
        try await withThrowingDiscardingTaskGroup { group in
            for _ in 0..<200 {
                group.addTask {
                    let arrival = ContinuousClock.now
                    try await pacer.runOrJoin(for: "a") { fetches.record() }
                    #expect(fetches.times.withLock { $0.contains { $0 >= arrival } })
                }
            }
        }
        #expect(Double(fetches.times.withLock { $0.count }) <= 1 + (ContinuousClock.now - start) / .milliseconds(100))
    }

    @Test("fetches for different issuers are spaced out too")
    func spacing() async throws {
        let pacer = FetchRateLimiter(issuerInterval: .zero, globalInterval: .milliseconds(20))
        let start = ContinuousClock.now
        try await withThrowingDiscardingTaskGroup { group in
            for issuer in 0..<6 { group.addTask { try await pacer.runOrJoin(for: "\(issuer)") {} } }
        }
        #expect(ContinuousClock.now - start >= .milliseconds(100))
    }

    @Test("a failed fetch and a full queue are reported to the caller")
    func failures() async {
        let failure = ProviderFailure(.unreachable, "down")
        await #expect(throws: failure) {
            try await FetchRateLimiter().runOrJoin(for: "a") { () throws(ProviderFailure) in throw failure }
        }
        let full = await #expect(throws: ProviderFailure.self) {
            try await FetchRateLimiter(waitingCountMax: 0).runOrJoin(for: "a") {}
        }
        #expect(full?.kind == .busy)
    }
}
