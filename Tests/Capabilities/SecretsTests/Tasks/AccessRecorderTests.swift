import Keyring
import Logging
import Requests
import Synchronization
import Testing

@testable import Secrets
@testable import SecretsSupport

@testable import State
@testable import StateSupport
@testable import Threads

/// A log that keeps proposals until it is told what becomes of them.
final class HeldLog: ReplicatedLog, StateVisibility {
    private struct Held {
        var mutation: Mutation
        var completion: @Sendable (Result<Outcome, ProposalFailure>) -> Void
    }

    private let held = Mutex<[Held]>([])
    private let waiters = Mutex<[@Sendable () -> Void]>([])

    func propose(_ mutation: Mutation, completion: @escaping @Sendable (Result<Outcome, ProposalFailure>) -> Void) {
        held.withLock { $0.append(Held(mutation: mutation, completion: completion)) }
    }

    func readBarrier(completion: @escaping @Sendable (Result<Void, ProposalFailure>) -> Void) { completion(.success(())) }
    var isReadableNow: Bool { true }

    func whenVisible(_ body: @escaping @Sendable () -> Void) { waiters.withLock { $0.append(body) } }
    func whenEverythingIsVisible(_ body: @escaping @Sendable () -> Void) { whenVisible(body) }
    func whenEverythingIsVisibleOrStalled(_ body: @escaping @Sendable (Bool) -> Void) { whenVisible { body(true) } }

    var mutations: [Mutation] { held.withLock { $0.map(\.mutation) } }

    /// Answers everything that waits; a success is not visible before ``commit()``.
    func answer(_ result: Result<Outcome, ProposalFailure>) {
        let all = held.withLock { held in
            defer { held = [] }
            return held
        }
        for one in all { one.completion(result) }
    }

    var isWaitedFor: Bool { !waiters.withLock { $0.isEmpty } }

    func commit() {
        let all = waiters.withLock { waiters in
            defer { waiters = [] }
            return waiters
        }
        for waiter in all { waiter() }
    }
}

@Suite("Access dates, from the read to the state", .timeLimit(.minutes(5)))
struct AccessRecorderTests {
    let fixture: StoreFixture
    let log = HeldLog()
    let recorder: AccessRecorder
    let today = StoreFixture.start

    init() throws {
        fixture = try StoreFixture()
        _ = try fixture.create("s", token: "v1")
        _ = try fixture.put("s", "v2")
        let log = log
        recorder = AccessRecorder(log: log, keyTerm: 1, clock: { StoreFixture.start }, whenVisible: { log.whenVisible($0) })
    }

    private func read(_ version: String, at time: Timestamp) throws {
        recorder.record(try fixture.store.secrets.value(at: .of("s"), VersionSelector(id: VersionID(version))).get().version, at: time)
    }

    /// Days of the secret and of its versions, as DescribeSecret would show them.
    private func shown() throws -> [UTCDay?] {
        let record = try #require(try fixture.record("s"))
        return [record.lastAccessedDay] + record.versions.map(\.lastAccessedDay)
    }

    private var isUnstored: Bool { recorder.hasUnstoredReads(of: SecretReference.of("s").name, in: StoreFixture.account) }

    /// What the log's apply thread would do with the proposals.
    private func applyProposals() throws {
        for mutation in log.mutations { try fixture.apply(mutation) }
        log.answer(.success(.done))
        log.commit()
    }

    @Test("a read is proposed once, and shown when it is stored")
    func story() throws {
        #expect(try shown() == [nil, nil, nil])
        for _ in 0..<3 { try read("v2", at: today) }
        #expect(try shown() == [nil, nil, nil])
        #expect(isUnstored && log.mutations.isEmpty)
        recorder.flush()
        recorder.flush()
        #expect(log.mutations.map(\.command) == [.recordAccess([AccessMark(secret: .of("s"), version: VersionID("v2"))], day: today.day)])
        #expect(log.mutations.map(\.account) == [StoreFixture.account])
        try read("v2", at: today)
        try applyProposals()
        #expect(try fixture.record("s")?.lastAccessedDay == today.day)
        #expect(try shown() == [today.day, nil, today.day])
        try read("v2", at: today)
        recorder.flush()
        #expect(log.mutations.isEmpty, "the day is stored")
        try read("v1", at: today)
        recorder.flush()
        #expect(log.mutations.count == 1, "the day of the other version is not")
    }

    @Test("a read of a version without labels shows at the secret")
    func deprecated() throws {
        _ = try fixture.put("s", "v3")
        try read("v1", at: today)
        recorder.flush()
        try applyProposals()
        #expect(try shown() == [today.day, today.day, nil, nil])
    }

    @Test("a mark counts as stored when its mutation is visible, not when it is applied")
    func visibleLater() throws {
        try read("v1", at: today)
        recorder.flush()
        log.answer(.success(.done))
        #expect(isUnstored && recorder.hasUnstoredReads(of: nil, in: StoreFixture.account))
        #expect(!recorder.hasUnstoredReads(of: nil, in: StoreFixture.otherAccount))
        log.commit()
        #expect(!isUnstored)
    }

    @Test("a flush ends when the log has answered, also to what an earlier flush proposed")
    func flushEnds() throws {
        let ended = Mutex(0)
        recorder.flush { ended.withLock { $0 += 1 } }
        let atOnce = ended.withLock { $0 }
        try read("v1", at: today)
        recorder.flush()
        recorder.flush { ended.withLock { $0 += 1 } }
        let beforeAnswer = ended.withLock { $0 }
        log.answer(.failure(.overloaded))
        let afterAnswer = ended.withLock { $0 }
        #expect([atOnce, beforeAnswer, afterAnswer] == [1, 1, 2])
    }

    @Test("what the log refuses is proposed again", arguments: [ProposalFailure.diskFull, .overloaded, .outcomeUnknown])
    func refused(failure: ProposalFailure) throws {
        try read("v1", at: today)
        recorder.flush()
        log.answer(.failure(failure))
        #expect(isUnstored)
        recorder.flush()
        #expect(log.mutations.count == 1)
    }

    @Test("a read on the next day replaces the mark of a day that is on its way")
    func nextDay() throws {
        let tomorrow = today.adding(days: 1)
        try read("v1", at: today)
        recorder.flush()
        try read("v1", at: tomorrow)
        try applyProposals()
        #expect(isUnstored)
        recorder.flush()
        #expect(log.mutations.map(\.command) == [.recordAccess([AccessMark(secret: .of("s"), version: VersionID("v1"))], day: tomorrow.day)])
        try read("v1", at: today)
        try applyProposals()
        #expect(try shown()[0] == tomorrow.day, "dates do not go back")
    }

    @Test("the same reads on many threads are proposed once, and leave no mark behind")
    func manyThreads() throws {
        let (recorder, today) = (recorder, today)
        let value = try fixture.store.secrets.value(at: .of("s"), VersionSelector()).get().version
        let threads = (0..<8).map { _ in WorkerThread("reader") { recorder.record(value, at: today) } }
        for thread in threads { thread.join() }
        #expect(isUnstored)
        recorder.flush()
        #expect(log.mutations.map(\.command) == [.recordAccess([AccessMark(secret: .of("s"), version: VersionID("v2"))], day: today.day)])
        try applyProposals()
        recorder.flush()
        #expect(!isUnstored && log.mutations.isEmpty)
    }

    @Test("marks are bounded, and go in mutations of bounded size by account")
    func bounds() throws {
        let value = try fixture.store.secrets.value(at: .of("s"), VersionSelector()).get().version
        for number in 0..<(AccessRecorder.trackedAccessesMax + 100) {
            var other = value
            other.versionID = VersionID("v\(number)")
            if number % 2 == 0 { other.arn.account = StoreFixture.otherAccount }
            recorder.record(other, at: today)
        }
        recorder.flush()
        let counts = log.mutations.map { mutation in
            if case .recordAccess(let marks, _)? = mutation.command.value as? SecretCommand { marks.count } else { 0 }
        }
        #expect(counts.reduce(0, +) == AccessRecorder.trackedAccessesMax)
        #expect(counts.allSatisfy { $0 <= StateLimits.accessMarksPerCommandMax })
        #expect(Set(log.mutations.map(\.account)) == [StoreFixture.account, StoreFixture.otherAccount])
    }

    @Test("a sweep proposes what is due, and what was refused is due at the next")
    func sweeper() async throws {
        let log = log
        let clock = Mutex(fixture.now.adding(days: 6))
        let sweeper = DeletionSweeper(logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        let state = StateHandle(store: fixture.store, log: log, visibility: log, clock: { clock.withLock { $0 } })
        try fixture.apply(.deleteSecret(.of("s"), .afterWindow(days: 7)))
        #expect(try await sweeper.sweep(with: state) == 0)
        #expect(log.mutations.isEmpty)
        clock.withLock { $0 = fixture.now.adding(days: 7) }
        let refused = Task { try await sweeper.sweep(with: state) }
        while log.mutations.isEmpty { await Task.yield() }
        #expect(log.mutations.map(\.command) == [.purgeDeletedSecret(.of("s"))])
        log.answer(.failure(.overloaded))
        await #expect(throws: ProposalFailure.overloaded) { try await refused.value }
        async let removed = sweeper.sweep(with: state)
        while log.mutations.isEmpty { await Task.yield() }
        try applyProposals()
        #expect(try await removed == 1)
        #expect(try fixture.record("s") == nil)
        #expect(try await sweeper.sweep(with: state) == 0)
    }

    @Test("what is due in thousands is proposed once")
    func sweepOfMany() async throws {
        let count = DeletionSweeper.secretsPerSweepMax + 5
        for number in 0..<count {
            try fixture.apply(.createSecret(CreateSecret(secret: .of("m\(number)"), version: nil)))
            try fixture.apply(.deleteSecret(.of("m\(number)"), .afterWindow(days: 7)))
        }
        let later = fixture.now.adding(days: 8)
        let log = log
        let sweeper = DeletionSweeper(logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        let state = StateHandle(store: fixture.store, log: log, visibility: log, clock: { later })
        let sweeping = Task { await sweeper.run(with: state.forLeadership(on: log) { _ in while !Task.isCancelled { await Task.yield() } }) }
        while log.mutations.count < DeletionSweeper.secretsPerSweepMax { await Task.yield() }
        let first = log.mutations.map(\.command)
        log.answer(.success(.done))
        while !log.isWaitedFor { await Task.yield() }
        #expect(log.mutations.isEmpty)
        for command in first { try fixture.apply(command, at: later) }
        log.commit()
        while log.mutations.count < 5 { await Task.yield() }
        #expect(log.mutations.allSatisfy { !first.contains($0.command) })
        sweeping.cancel()
        log.answer(.success(.done))
        await sweeping.value
    }
}
