import Crypto
import Keyring
import LMDB
import Logging
import Synchronization
import Testing

@testable import State
@testable import StateSupport

@Suite("Permissions during snapshot installation", .timeLimit(.minutes(5)))
struct SnapshotPermissionsTests {
    /// Wraps a real store and calls `didReplace` as soon as readers can see the installed snapshot, before the applier
    /// continues.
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

        func apply(
            _ mutation: Mutation, at index: UInt64, term: UInt64, in transaction: inout WriteTransaction,
            deferring: DeferredPendingRecords
        )
            -> Outcome
        { preconditionFailure("this test applies no entries") }
        func store(_ deferred: DeferredPendingRecords, in transaction: inout WriteTransaction) {}
        func passNoop(at index: UInt64, term: UInt64, in transaction: inout WriteTransaction) {}
        func passMembership(
            _ encoded: [UInt8], level: FeatureLevel, at index: UInt64, term: UInt64,
            in transaction: inout WriteTransaction
        ) {}
        func openMutation(_ sealed: [UInt8]) throws -> Mutation { try store.openMutation(sealed) }
        func stateHash(in transaction: borrowing WriteTransaction) throws -> Digest {
            try store.stateHash(in: transaction)
        }
    }

    @Test("cached permissions are invalidated before a reader can see the new state")
    func outdatedFirst() async throws {
        let keyring = Keyring.forTesting()
        let directory = try SnapshotDirectory()
        let source = try StoreFixture.rich(keyring: keyring, mutations: 100)
        let index = try source.store.writeSnapshot(to: directory.image, attachment: []).head.header.position
            .appliedIndex
        let target = try StoreFixture(keyring: keyring)
        let state = WatchedState(target.store)
        let applier = Applier(
            stateMachine: state, appliedIndex: try target.store.committedIndex(),
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() },
            fatal: { Issue.record("\($0)") })
        #expect(applier.accountChangeIndex < index)

        let seen: (indexes: [UInt64], isVisible: Bool) = await withCheckedContinuation { continuation in
            state.didReplace.withLock {
                $0 = {
                    continuation.resume(
                        returning: (
                            [applier.accountChangeIndex, applier.permissionChangeIndex, applier.policyChangeIndex],
                            applier.isEverythingVisible
                        ))
                }
            }
            applier.install(directory.image) { _ in }
        }
        applier.close()
        #expect(seen.indexes == [index, index, index])
        #expect(!seen.isVisible, "a reader with outdated permissions waits for the new ones")
        #expect(applier.isEverythingVisible && applier.appliedIndex == index)
        withExtendedLifetime((directory, target)) {}
    }
}
