import Crypto
import Keyring
import LMDB
import Operator

@testable import State
@testable import StateSupport
@testable import conclave

/// The log that a ``LogGenerator`` wrote, and the states that it went through.
struct GeneratedLog {
    /// The leader's state and keys after the entry `index`.
    struct Checkpoint {
        let index: Int
        let rows: [DumpedRow]
        let snapshot: [UInt8]
        let keyring: Keyring

        /// Installs the snapshot in a new store, which by default has only the keys that the leader had.
        func install(with otherKeys: Keyring? = nil) throws -> StoreFixture {
            let fixture = try StoreFixture(keyring: otherKeys ?? keyring.copy(), schema: GeneratedLog.schema)
            let directory = try SnapshotDirectory()
            defer { withExtendedLifetime(directory) {} }
            try fixture.store.installFromPeer(snapshot: directory.file(snapshot))
            return fixture
        }
    }

    /// Stored, since `Conclave.schema` is built on each access.
    static let schema = Conclave.schema

    /// The mutations before their encoding.
    var proposals: [Mutation] = []
    /// The sealed entries. ``outcomes`` and ``stateHashes`` have one element for each.
    var entries: [Applier.Entry] = []
    var outcomes: [Outcome] = []
    var stateHashes: [Digest] = []
    /// The first precedes all entries, and the last follows them.
    var checkpoints: [Checkpoint] = []
    /// The leader's keyring at the start of each key term.
    var keyrings: [Keyring] = []
    var coverage = CommandCoverage(of: GeneratedLog.schema)

    /// Returns the keys of all terms, as a restore collects them from a backup.
    func allKeys() throws -> Keyring { try keyrings[keyrings.count - 1].merging(keyrings) }
}

extension StateStore {
    /// Decrypts an entry as a node does, which skips one whose keys are destroyed.
    func opened(_ entry: Applier.Entry) throws -> Applier.Entry {
        guard case .sealed(let bytes) = entry.content else { return entry }
        var opened = entry
        do { opened.content = .mutation(try openMutation(bytes)) } catch is RetiredEntry { opened.content = .noop }
        return opened
    }

    /// Applies opened entries. One without a mutation counts as expired, as a skipped one does where its keys remain.
    func apply(_ entries: [Applier.Entry], in txn: inout WriteTransaction) throws -> [Outcome] {
        let deferred = DeferredPendingRecords()
        let outcomes = try entries.map { try apply($0, in: &txn, deferring: deferred) ?? .failed(.expired) }
        try store(deferred, in: &txn)
        return outcomes
    }

    func rollingBack(_ body: (inout WriteTransaction) throws -> Void) throws {
        struct Rollback: Error {}
        do {
            try environment.write { txn in
                try body(&txn)
                throw Rollback()
            }
        } catch is Rollback {}
    }
}
