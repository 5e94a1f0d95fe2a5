import Crypto
import Keyring
import LMDB
import Logging
import Synchronization
import Testing

@testable import State
@testable import StateSupport

@Suite("Rights while an image is installed", .timeLimit(.minutes(5)))
struct ImageAndRightsTests {
    /// A real state that calls `didReplace` as soon as readers see an image, before the applier goes on.
    private final class WatchedState: ReplicatedStateMachine {
        let store: StateStore
        let didReplace = Mutex<(@Sendable () -> Void)?>(nil)

        init(_ store: StateStore) { self.store = store }

        var environment: Environment { store.environment }
        var schema: Schema { store.schema }

        func installFromPeer(snapshot path: String, willShow: (UInt64) -> Void) throws -> SnapshotSummary {
            let summary = try store.install(snapshot: path, willShow: willShow)
            didReplace.withLock { $0.take() }?()
            return summary
        }

        func apply(_ mutation: Mutation, at index: UInt64, term: UInt64, in transaction: inout WriteTransaction, deferring: DeferredDebts)
            -> Outcome
        { preconditionFailure("no entry comes") }
        func store(_ deferred: DeferredDebts, in transaction: inout WriteTransaction) {}
        func passNoop(at index: UInt64, term: UInt64, in transaction: inout WriteTransaction) {}
        func passMembership(_ encoded: [UInt8], level: FeatureLevel, at index: UInt64, term: UInt64, in transaction: inout WriteTransaction) {}
        func openMutation(_ sealed: [UInt8]) throws -> Mutation { try store.openMutation(sealed) }
        func stateHash(in transaction: borrowing WriteTransaction) throws -> Digest { try store.stateHash(in: transaction) }
    }

    @Test("remembered rights are outdated before a reader can see the new state")
    func outdatedFirst() async throws {
        let (keyring, directory) = (Keyring.forTesting(), try SnapshotDirectory())
        let source = try StoreFixture.rich(keyring: keyring, mutations: 100)
        let index = try source.store.writeSnapshot(to: directory.image, attachment: []).head.header.position.appliedIndex
        let target = try StoreFixture(keyring: keyring)
        let state = WatchedState(target.store)
        let applier = Applier(
            stateMachine: state, appliedIndex: try target.store.committedIndex(), logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() },
            fatal: { Issue.record("\($0)") })
        #expect(applier.accountIndex < index)

        let seen: (indexes: [UInt64], isVisible: Bool) = await withCheckedContinuation { continuation in
            state.didReplace.withLock {
                $0 = {
                    continuation.resume(returning: ([applier.accountIndex, applier.accessIndex, applier.policyIndex], applier.isEverythingVisible))
                }
            }
            applier.install(directory.image) { _ in }
        }
        applier.close()
        #expect(seen.indexes == [index, index, index])
        #expect(!seen.isVisible, "who finds its rights outdated waits for the new ones")
        #expect(applier.isEverythingVisible && applier.appliedIndex == index)
        withExtendedLifetime((directory, target)) {}
    }
}
