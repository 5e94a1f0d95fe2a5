import Logging
import MemoryLog
import Requests
import Synchronization
import Testing

@testable import State
@testable import StateSupport

@Suite("Periodic tasks", .timeLimit(.minutes(1)))
struct PeriodicTaskTests {
    private enum Fault: Error { case first, second }

    private let start = ContinuousClock.now

    /// Runs one round for each result, where nil is a success, and then cancels the task.
    ///
    /// - Returns: After each round, the delay in seconds and whether the task counts as failing.
    private func run(_ results: [(any Error)?]) async throws -> [(delay: Int64, isFailing: Bool)] {
        let fixture = try StoreFixture()
        let failures = fixture.store.taskFailures
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        let log = MemoryLog(stateMachine: fixture.store, appliedIndex: 0, logger: logger) { Issue.record("\($0)") }
        defer { withExtendedLifetime(fixture) { log.close() } }
        let rounds = Mutex<[(delay: Int64, isFailing: Bool)]>([])
        let state = StateHandle(store: fixture.store, log: log, visibility: log.applier, clock: { StoreFixture.start })
            .forLeadership(on: log) { delay in
                rounds.withLock { $0.append((delay.components.seconds, !failures.persistentFailures().isEmpty)) }
                if rounds.withLock({ $0.count }) == results.count { withUnsafeCurrentTask { $0?.cancel() } }
            }
        await Task {
            var remaining = results[...]
            await PeriodicTask("work", state, logger).run(every: .seconds(60)) {
                if let error = remaining.removeFirst() { throw error }
            }
        }.value
        #expect(failures.persistentFailures().isEmpty, "a cancelled task is no longer failing")
        return rounds.withLock { $0 }
    }

    @Test("retries back off, the third failure counts, and a success resets both")
    func backoff() async throws {
        let rounds = try await run(Array(repeating: Fault.first, count: 5) + [nil, Fault.first])
        #expect(rounds.map(\.delay) == [1, 2, 4, 8, 8, 60, 1])
        #expect(rounds.map(\.isFailing) == [false, false, true, true, true, false, false])
    }

    @Test(
        "a failed proposal is retried every second, and counts unless it has its own finding",
        arguments: [
            (ProposalFailure.diskFull, false), (.needsUpgrade, false), (.clocksDiffer, false), (.stateUntrusted, false),
            (.stopping, false), (.overloaded, true), (.unavailable, true), (.outcomeUnknown, true),
        ])
    func proposalFailure(failure: ProposalFailure, isCounted: Bool) async throws {
        let rounds = try await run([failure, failure, failure])
        #expect(rounds.map(\.delay) == [1, 1, 1])
        #expect(rounds.last?.isFailing == isCounted)
    }

    @Test("a refused command is retried every second, and counts")
    func refusedCommand() async throws {
        let rounds = try await run(Array(repeating: CommandRefused(failure: .expired), count: 3))
        #expect(rounds.map(\.delay) == [1, 1, 1])
        #expect(rounds.last?.isFailing == true)
    }

    @Test("a held upgrade ends the failures of an earlier outage, but not the task's own")
    func replacedCause() async throws {
        let held: [(any Error)?] = [ProposalFailure.needsUpgrade]
        let afterOutage = try await run(Array(repeating: ProposalFailure.unavailable, count: 3) + held)
        let afterFault = try await run(Array(repeating: Fault.first, count: 3) + held)
        #expect(afterOutage.last?.isFailing == false)
        #expect(afterFault.last?.isFailing == true)
    }

    @Test("an error is logged once a minute, and an outage does not replace it")
    func logging() {
        let failures = TaskFailures()
        let logged = [0, 1, 59, 60].filter {
            failures.record(Fault.first, of: "work", at: start + .seconds($0), lifetime: nil)
        }
        #expect(logged == [0, 60])
        #expect(!failures.record(ProposalFailure.unavailable, of: "work", at: start + .seconds(200), lifetime: nil))
        #expect(failures.persistentFailures().map(\.reason) == ["first"])
    }

    @Test("the failures of work that is no longer attempted expire")
    func expiry() {
        let failures = TaskFailures()
        for _ in 0..<3 { _ = failures.record(Fault.first, of: "work", at: start, lifetime: .seconds(30)) }
        #expect(failures.persistentFailures(at: start + .seconds(29)).count == 1)
        let later = start + .seconds(30)
        #expect(failures.persistentFailures(at: later).isEmpty)
        _ = failures.record(Fault.first, of: "work", at: later, lifetime: .seconds(30))
        #expect(failures.persistentFailures(at: later).isEmpty)
    }

    @Test("an element that fails does not starve the others")
    func attemptEach() async {
        var attempts: [Fault] = []
        await #expect(throws: Fault.first) {
            try await [Fault.first, .second].attemptEach {
                attempts.append($0)
                throw $0
            }
        }
        #expect(attempts == [.first, .second])
    }

    @Test("a batch fails only if all its commands are refused")
    func refusals() throws {
        try [Outcome]().throwIfAllRefused()
        try [Outcome.failed(.expired), .done].throwIfAllRefused()
        #expect(throws: CommandRefused.self) { try [Outcome.failed(.expired)].throwIfAllRefused() }
    }
}
