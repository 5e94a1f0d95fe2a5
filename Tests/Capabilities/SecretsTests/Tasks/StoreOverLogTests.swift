import Foundation
import Keyring
import LMDB
import Logging
import MemoryLog
import Requests
import Testing

@testable import Crypto

@testable import Secrets
@testable import SecretsSupport

@testable import State
@testable import StateSupport

/// The real state machine behind a log.
@Suite("Secrets over a log", .timeLimit(.minutes(5)))
struct StoreOverLogTests {
    let keyring = Keyring.forTesting()
    let directory: StateDirectory
    private let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }

    init() throws { directory = try StateDirectory() }

    private struct Node {
        let store: StateStore
        let log: MemoryLog

        func propose(_ mutation: Mutation) async -> Result<Outcome, ProposalFailure> {
            await withCheckedContinuation { continuation in log.propose(mutation) { continuation.resume(returning: $0) } }
        }

        func visible(_ name: String) async {
            let key = SecretAddress.of(name).key
            let isVisible = await withCheckedContinuation { continuation in
                log.applier.whenVisibleOrStalled(key.resource) { continuation.resume(returning: $0) }
            }
            #expect(isVisible)
        }

        func everythingVisible() async {
            await withCheckedContinuation { continuation in log.applier.whenEverythingIsVisible { continuation.resume() } }
        }
    }

    private func start(_ path: String) throws -> Node {
        let store = try StoreFixture.open(path, keyring: keyring, scope: StoreFixture.scope, schema: .tested)
        let log = MemoryLog(stateMachine: store, appliedIndex: try store.committedIndex(), logger: logger) { Issue.record("\($0)") }
        return Node(store: store, log: log)
    }

    private func mutation(_ command: Command, at time: Timestamp = StoreFixture.start) -> Mutation {
        Mutation(account: StoreFixture.account, at: time, keyTerm: keyring.currentTerm, command: command)
    }

    @Test("a reader sees a write as soon as it is acknowledged, and again after a restart")
    func readYourWrite() async throws {
        try await writeAndRead(versions: 1...50)
        let again = try start(directory.path)
        #expect(try again.store.secrets.value(at: .of("s"), VersionSelector()).get().value.ciphertext == [UInt8]("50".utf8)[...])
        again.log.close()
    }

    /// A node's life: writes each version and reads it at once. The environment is closed when the node is released.
    private func writeAndRead(versions: ClosedRange<Int>) async throws {
        let node = try start(directory.path)
        for number in versions {
            let version = NewVersion.of("v\(number)", "\(number)", in: "s")
            let command =
                number == 1
                ? Command.createSecret(CreateSecret(secret: .of("s"), version: version))
                : .putSecretValue(PutSecretValue(secret: .of("s"), version: version))
            let expected = Outcome.version(SecretReference.of("s").arn, VersionID("v\(number)"), stages: [.current])
            #expect(await node.propose(mutation(command)) == .success(expected))
            await node.visible("s")
            #expect(try node.store.secrets.value(at: .of("s"), VersionSelector()).get().version.versionID == VersionID("v\(number)"))
        }
        node.log.close()
    }

    @Test("a state that went back in time is brought up again by the same mutations, to the same hash", arguments: [1, 2] as [UInt64])
    func replay(seed: UInt64) async throws {
        let node = try start(directory.path)
        var generator = CommandGenerator(seed: seed, keyTerm: keyring.currentTerm)
        let mutations = (0..<600).map { _ in generator.mutation() }
        func propose(_ range: Range<Int>, to node: Node) async -> [Result<Outcome, ProposalFailure>] {
            var outcomes: [Result<Outcome, ProposalFailure>] = []
            for mutation in mutations[range] { outcomes.append(await node.propose(mutation)) }
            await node.everythingVisible()
            return outcomes
        }
        _ = await propose(0..<300, to: node)
        let copy = try StateDirectory()
        try FileManager.default.copyItem(atPath: directory.path + "/data.mdb", toPath: copy.path + "/data.mdb")
        let outcomes = await propose(300..<600, to: node)
        let revived = try start(copy.path)
        #expect(await propose(300..<600, to: revived) == outcomes)
        #expect(try revived.store.committedStateHash() == node.store.committedStateHash())
        node.log.close()
        revived.log.close()
    }

    @Test("access dates are written down, and what is due is removed")
    func housekeeping() async throws {
        let node = try start(directory.path)
        let later = StoreFixture.start.adding(days: 8)
        for name in ["due", "read"] {
            let command = Command.createSecret(CreateSecret(secret: .of(name), version: .of("v1", "v", in: name)))
            _ = await node.propose(mutation(command))
        }
        _ = await node.propose(mutation(.deleteSecret(.of("due"), .afterWindow(days: 7))))
        await node.everythingVisible()
        let log = node.log
        let recorder = AccessRecorder(
            log: log, keyTerm: keyring.currentTerm, clock: { later }, whenVisible: { log.applier.whenEverythingIsVisible($0) })
        let housekeeping = Housekeeping { recorder.everySecond() }
        recorder.record(try node.store.secrets.value(at: .of("read"), VersionSelector()).get().version, at: later)
        housekeeping.close()
        let sweeper = DeletionSweeper(logger: logger)
        let state = StateHandle(store: node.store, log: log, visibility: log.applier, clock: { later })
        let sweeping = Task { await sweeper.run(with: state.forLeadership(on: log) { _ in await Task.yield() }) }
        while try node.store.secrets.record(at: .of("due")) != nil { await node.everythingVisible() }
        sweeping.cancel()
        await sweeping.value
        log.close()
        #expect(try node.store.secrets.record(at: .of("read"))?.lastAccessedDay == later.day)
    }
}
