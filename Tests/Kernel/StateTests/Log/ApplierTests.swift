import Logging
import MemoryLog
import Requests
import Synchronization
import Testing

@testable import Secrets

@testable import State
@testable import StateSupport

@Suite("The applier", .timeLimit(.minutes(5)))
struct ApplierTests {
    let directory: StateDirectory

    init() throws { directory = try StateDirectory() }

    private func key(_ name: String) throws -> SecretKey {
        SecretKey(account: try #require(AccountID("123456789012")), name: try #require(SecretName(name)))
    }

    @Test("a reader of a changed secret sees the change as soon as the call returns")
    func readYourWrites() async throws {
        let harness = try LogHarness(directory)
        for number in 1...50 as ClosedRange<UInt64> {
            _ = await harness.propose(LogHarness.mutation(number, name: "mine"))
            await harness.visible(try key("mine"))
            #expect(try harness.machine.committedIndex() == number)
        }
        harness.log.close()
    }

    @Test("a change of keys is committed when it is answered, for signatures are checked without waiting")
    func changedKeys() async throws {
        let harness = try LogHarness(directory)
        for number in 1...20 as ClosedRange<UInt64> {
            var mutation = LogHarness.mutation(number)
            mutation.command = .putAccessKey(PutAccessKey(id: "AKIDEXAMPLE", wrappedSecret: [1], isActive: number % 2 == 0))
            _ = await harness.propose(mutation)
            #expect(try harness.machine.committedIndex() == number)
        }
        harness.log.close()
    }

    @Test("readers of other secrets do not wait for the commit")
    func unrelatedReaders() throws {
        let visibility = Visibility(visibleIndex: 4)
        let mine = try key("mine").resource
        visibility.recordApplied(5, touching: mine)
        #expect(!visibility.isVisible(mine))
        #expect(visibility.isVisible(try key("other").resource))
        #expect(!visibility.isVisible(nil))
        let woken = Counter()
        let wait = visibility.wait(for: mine) { woken.increment() }
        #expect(wait == .registered && visibility.isCommitRequested && woken.value == 0)
        visibility.recordCommit()
        #expect(woken.value == 1 && visibility.isVisible(mine) && visibility.isVisible(nil) && !visibility.isCommitRequested)
        #expect(visibility.visibleIndex == 5)
    }

    @Test("among many changes, exactly their readers wait")
    func manyChanges() throws {
        let visibility = Visibility(visibleIndex: 0)
        let keys = try (0..<8_000).map { try key("secret-\($0)").resource }
        // So many that some share a slot, also with those of the transaction before.
        for (index, key) in zip(UInt64(1)..., keys[..<2_000]) { visibility.recordApplied(index, touching: key) }
        visibility.recordCommit()
        for (index, key) in zip(UInt64(2_001)..., keys[2_000..<4_000]) { visibility.recordApplied(index, touching: nil, [key]) }
        #expect(keys.indices.filter { !visibility.isVisible(keys[$0]) } == Array(2_000..<4_000))
    }

    @Test("a full disk tells those who would rather know than wait; the others wait on")
    func stalledReaders() throws {
        let visibility = Visibility(visibleIndex: 4)
        let mine = try key("mine").resource
        visibility.recordApplied(5, touching: mine)
        let (shown, told) = (Counter(), Counter())
        #expect(visibility.wait(for: mine) { shown.increment() } == .registered)
        #expect(visibility.wait(for: mine, { shown.increment() }, onStall: { told.increment() }) == .registered)
        visibility.recordStall()
        #expect(told.value == 1 && shown.value == 0 && visibility.isCommitRequested)
        #expect(visibility.wait(for: mine, { shown.increment() }, onStall: { told.increment() }) == .stalled)
        #expect(visibility.wait(for: try key("other").resource, { shown.increment() }, onStall: { told.increment() }) == .notNeeded)
        visibility.recordCommit()
        #expect(told.value == 1 && shown.value == 1)
        visibility.recordApplied(6, touching: mine)
        #expect(visibility.wait(for: mine, { shown.increment() }, onStall: { told.increment() }) == .registered)
        visibility.recordCommit()
        #expect(told.value == 1 && shown.value == 2)
    }

    @Test("housekeeping without a secret still delays readers of lists until it is committed")
    func lists() throws {
        let visibility = Visibility(visibleIndex: 0)
        visibility.recordApplied(1, touching: nil)
        #expect(!visibility.isVisible(nil))
        visibility.recordCommit()
        #expect(visibility.isVisible(nil))
    }

    @Test("a watcher is called once, when the next commit can be read")
    func watch() async throws {
        let harness = try LogHarness(directory)
        let (applier, calls) = (harness.log.applier, Counter())
        let watch = applier.watch(beyond: applier.visibleIndex) {
            #expect(applier.visibleIndex == 1)
            calls.increment()
        }
        #expect(calls.value == 0)
        // No reader asks for the commit.
        _ = await harness.propose(LogHarness.mutation(1, name: "mine"))
        while calls.value == 0, !Task.isCancelled { await Task.yield() }
        #expect(try harness.machine.committedIndex() == 1)
        _ = await harness.propose(LogHarness.mutation(2, name: "mine"))
        harness.log.close()
        applier.cancel(watch)
        #expect(applier.visibleIndex == 2 && calls.value == 1)
    }

    @Test("a watcher that has missed a commit is called at once")
    func lateWatch() async throws {
        let harness = try LogHarness(directory)
        let (applier, calls) = (harness.log.applier, Counter())
        let seen = applier.visibleIndex
        _ = await harness.propose(LogHarness.mutation(1))
        await harness.everythingVisible()
        _ = applier.watch(beyond: seen) { calls.increment() }
        #expect(calls.value == 1)
        _ = await harness.propose(LogHarness.mutation(2))
        harness.log.close()
        #expect(calls.value == 1)
    }

    @Test("a cancelled watcher is not called, and the others are")
    func cancelledWatch() async throws {
        let harness = try LogHarness(directory)
        let (applier, cancelled, kept) = (harness.log.applier, Counter(), Counter())
        let watch = applier.watch(beyond: applier.visibleIndex) { cancelled.increment() }
        _ = applier.watch(beyond: applier.visibleIndex) { kept.increment() }
        applier.cancel(watch)
        _ = await harness.propose(LogHarness.mutation(1))
        harness.log.close()
        #expect(cancelled.value == 0 && kept.value == 1)
    }

    @Test("a full disk while applying leaves the outcome unknown, loses nothing, and refuses more until there is room")
    func diskFullWhileApplying() async throws {
        let harness = try LogHarness(directory)
        var number: UInt64 = 0
        for _ in 1...4 {
            number += 1
            #expect(await harness.propose(LogHarness.mutation(number, name: "mine")) == .success(.done))
            harness.machine.fullDiskFailures.store(3, ordering: .relaxed)
            // All of these are durable, so none may be lost; none is answered as done before it is.
            let unanswered = await withTaskGroup(of: Result<Outcome, ProposalFailure>.self) { group in
                for more in (number + 1)...(number + 5) { group.addTask { await harness.propose(LogHarness.mutation(more, name: "mine")) } }
                return await group.reduce(into: []) { $0.append($1) }
            }
            number += 5
            #expect(unanswered.contains(.failure(.outcomeUnknown)))
            #expect(unanswered.allSatisfy { $0 == .failure(.outcomeUnknown) || $0 == .failure(.diskFull) || $0 == .success(.done) })
            while harness.log.applier.isStalled { await Task.yield() }
            await harness.visible(try key("mine"))
        }
        harness.log.close()
        let committed = try harness.machine.committed()
        #expect(committed.count == Set(committed).count, "applied once each")
        for round in 0..<4 as Range<UInt64> { #expect(committed.contains(round * 6 + 1)) }
    }

    @Test("who remembers rights hears of those that changed while the disk was full")
    func rightsAfterStall() async throws {
        let harness = try LogHarness(directory)
        let applier = harness.log.applier
        // One of a secret's policy, one of an account.
        for (number, name) in [(1, "mine"), (2, nil)] as [(UInt64, String?)] {
            harness.machine.fullDiskFailures.store(1, ordering: .relaxed)
            #expect(await harness.propose(LogHarness.mutation(number, name: name)) == .failure(.outcomeUnknown))
            while applier.appliedIndex < number || applier.isStalled { await Task.yield() }
            #expect(applier.permissionChangeIndex == number)
        }
        #expect(applier.policyChangeIndex == 1)
        harness.log.close()
    }

    @Test("entries that arrive while the disk is full are applied in order when there is room")
    func orderAfterStall() async throws {
        let harness = try LogHarness(directory)
        harness.machine.fullDiskFailures.store(2, ordering: .relaxed)
        await harness.propose(1...300)
        while harness.log.applier.isStalled { await Task.yield() }
        harness.log.close()
        // The machine itself traps on a gap; what was refused is not there, what was taken is there once.
        let committed = try harness.machine.committed()
        #expect(committed.count == Set(committed).count && !committed.isEmpty)
    }

    @Test("a stop while the disk is full leaves the entries to the log")
    func stopWhileFull() async throws {
        let harness = try LogHarness(directory)
        #expect(await harness.propose(LogHarness.mutation(1)) == .success(.done))
        harness.machine.fullDiskFailures.store(.max, ordering: .relaxed)
        let answer = Task { await harness.propose(LogHarness.mutation(2)) }
        while harness.machine.fullDiskFailures.load(ordering: .relaxed) == .max { await Task.yield() }
        harness.log.close()
        #expect(await answer.value == .failure(.outcomeUnknown))
    }

    @Test("code that reads the whole state gets its commit, but does not wait out a full disk")
    func commitOnRequest() async throws {
        let harness = try LogHarness(directory)
        _ = await harness.propose(LogHarness.mutation(1, name: "mine"))
        await harness.log.applier.commitAppliedEntries(timeoutSeconds: 600)
        #expect(try harness.machine.committedIndex() == 1)
        _ = await harness.propose(LogHarness.mutation(2, name: "mine"))
        harness.machine.fullDiskFailures.store(.max, ordering: .relaxed)
        #expect(await harness.propose(LogHarness.mutation(3, name: "mine")) == .failure(.outcomeUnknown))
        await harness.log.applier.commitAppliedEntries(timeoutSeconds: 600)
        #expect(try harness.machine.committedIndex() < 3)
        harness.log.close()
    }

    @Test("an applied entry is reported before its commit, so that a restarted node can campaign at once")
    func progressBeforeCommit() async throws {
        let machine = try RecordingStateMachine(path: directory.path)
        let (committedIndexes, continuation) = AsyncStream.makeStream(of: UInt64?.self)
        let applier = Applier(
            stateMachine: machine, appliedIndex: 0, logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() },
            listener: Applier.Listener(advanced: { continuation.yield(try? machine.committedIndex()) }),
            fatal: { Issue.record("\($0)") })
        let mutation = LogHarness.mutation(1, name: "mine")
        applier.enqueue([Applier.Entry(index: 1, term: 1, content: .mutation(mutation), byteCount: 0)])
        #expect(await committedIndexes.first { _ in true } == 0)
        #expect(applier.appliedIndex == 1)
        applier.close()
    }

    @Test("entries that come while the disk is full are opened, applied and told about when there is room")
    func sealedEntries() async throws {
        let machine = try RecordingStateMachine(path: directory.path)
        machine.fullDiskFailures.store(3, ordering: .relaxed)
        let told = Mutex<[ProposalID]>([])
        let applier = Applier(
            stateMachine: machine, appliedIndex: 0, logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() },
            listener: Applier.Listener(onApplied: { id, _ in told.withLock { $0.append(id) } }), fatal: { Issue.record("\($0)") })
        let ids = (1...40).map { ProposalID(high: 0, low: $0) }
        for (index, id) in zip(UInt64(1)..., ids) {
            let mutation = Mutation(id: id, account: StoreFixture.account, at: StoreFixture.start, keyTerm: 1, command: .createAccount)
            let encoded = mutation.encode()
            applier.enqueue([Applier.Entry(index: index, term: 1, content: .sealed(encoded), byteCount: encoded.count)])
        }
        while applier.appliedIndex < 40 { await Task.yield() }
        await withCheckedContinuation { continuation in applier.whenEverythingIsVisible { continuation.resume() } }
        applier.close()
        #expect(Set(told.withLock { $0 }) == Set(ids))
        #expect(try machine.committedIndex() == 40)
    }
}

/// Counts from any thread.
private final class Counter: Sendable {
    private let count = Atomic<Int>(0)
    func increment() { count.add(1, ordering: .relaxed) }
    var value: Int { count.load(ordering: .relaxed) }
}
