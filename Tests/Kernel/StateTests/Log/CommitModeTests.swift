import AuditRecords
import MemoryLog
import Raft
import Testing

@testable import Secrets
@testable import SecretsSupport
@testable import State
@testable import StateSupport

@Suite("When the applier commits", .timeLimit(.minutes(5)))
struct CommitModeTests {
    let directory: StateDirectory

    init() throws { directory = try StateDirectory() }

    private func anchor(_ number: UInt64) -> Mutation {
        var mutation = LogHarness.mutation(number)
        mutation.command = .anchorTrail(
            AnchorTrailCommand(of: NodeID(1), from: .empty, to: .empty, missingRange: nil, clearedKeys: []))
        return mutation
    }

    @Test("a compaction can turn deferred commits off")
    func compaction() async throws {
        let harness = try LogHarness(directory)
        harness.log.applier.setDefersCommits(false)
        _ = await harness.propose(anchor(1))
        #expect(!harness.log.applier.isEverythingVisible || harness.log.applier.visibleIndex == 1)
        harness.log.close()
    }

    @Test("an anchor delays no client, and is committed for a task, with a change, and at the stop")
    func anchors() async throws {
        let harness = try LogHarness(directory)
        let applier = harness.log.applier
        _ = await harness.propose(anchor(1))
        #expect(applier.isEverythingVisible && applier.clientVisibleIndex == 1 && applier.visibleIndex == 0)
        await harness.everythingVisible()
        #expect(try harness.machine.committedIndex() == 1)

        _ = await harness.propose(LogHarness.mutation(2, name: "mine"))
        _ = await harness.propose(anchor(3))
        while !applier.isEverythingVisible, !Task.isCancelled { await Task.yield() }
        #expect(try harness.machine.committedIndex() >= 2)

        _ = await harness.propose(anchor(4))
        harness.log.close()
        #expect(try harness.machine.committedIndex() == 4)
    }

    private func newValue(_ number: UInt64) -> Mutation {
        var mutation = LogHarness.mutation(number)
        mutation.command = .putSecretValue(PutSecretValue(secret: .of("mine"), version: .of("v1", "x", in: "mine")))
        return mutation
    }

    @Test("a new value that nobody reads is committed after some seconds, and not in the first pause")
    func unreadValue() async throws {
        let harness = try LogHarness(directory)
        let start = ContinuousClock.now
        _ = await harness.propose(newValue(1))
        while harness.log.applier.visibleIndex == 0 { await harness.log.applier.waitForCommit(beyond: 0) }
        #expect(.now - start >= CommitLimits.ageMax - .milliseconds(10))
        #expect(harness.log.applier.uncommittedCount == 0)
        harness.log.close()
    }

    @Test("a new value is committed for its reader, and at the stop")
    func readValue() async throws {
        let harness = try LogHarness(directory)
        let mutation = newValue(1)
        _ = await harness.propose(mutation)
        let resource = ResourceKey(account: mutation.account, name: "mine")
        let isVisible = await withCheckedContinuation { continuation in
            harness.log.applier.whenVisibleOrStalled(resource) { continuation.resume(returning: $0) }
        }
        #expect(try isVisible && harness.machine.committedIndex() == 1)
        _ = await harness.propose(newValue(2))
        harness.log.close()
        #expect(try harness.machine.committedIndex() == 2)
    }

    @Test("a long poll requests a commit only for a polled change")
    func polls() {
        let visibility = Visibility(visibleIndex: 0)
        _ = visibility.watch(beyond: 0) {}
        visibility.recordApplied(1, touching: nil)
        #expect(!visibility.isCommitRequested)
        visibility.recordPolledChange()
        #expect(visibility.isCommitRequested)
    }
}
