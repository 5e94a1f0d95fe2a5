import Glibc
package import Keyring
import LMDB
import Raft
import Seals
package import State

extension StateStore {
    package var backups: BackupQueries { BackupQueries(store: self) }
}

/// Reads the backups' state, and what a new backup needs.
package struct BackupQueries: Sendable {
    let store: StateStore

    /// Returns the replicated backup state.
    package func record() throws -> BackupRecord { try store.get(BackupRecord.key) ?? BackupRecord() }

    func record(in txn: borrowing some Transaction & ~Copyable) throws -> BackupRecord {
        try store.get(BackupRecord.key, in: txn) ?? BackupRecord()
    }

    /// Returns the root key as wrapped by each node's seals. A snapshot includes these, so that any of the seals can
    /// open it.
    package func rootSeals(of keyring: Keyring) throws -> [RootSeal] {
        let nodeSeals = try store.environment.read { txn in
            try record(in: txn).seals(of: try store.activeNodes(in: txn)).map(\.seal)
        }
        let clusterSeals = try SealRecord.current(in: store).allSeals
        return Set(clusterSeals).isSubset(of: keyring.seals)
            ? nodeSeals : nodeSeals + [keyring.rootSeal(under: clusterSeals)]
    }

    func foreignWriter() throws -> ForeignWriter? { try store.get(ForeignWriter.key) }

    /// Whether the current series is from before a revert, so that the original may still be writing to it.
    func predatesRevert(_ backups: BackupRecord) throws -> Bool {
        guard let detectedAt = try store.revert()?.detectedAt, let start = backups.scheduledAt else { return false }
        return start < detectedAt
    }

    /// Returns the schedule that a restore has dropped, until the operator sets or disables one.
    func scheduleBeforeRestore() throws -> BackupSchedule? { try store.get(BackupRecord.keyBeforeRestore)?.schedule }

    /// Saves this node's current state as a new backup, and verifies it by reading it back.
    ///
    /// The state is first copied to a local file, because a network directory may hang, and LMDB cannot reuse old pages
    /// while a read transaction is open.
    ///
    /// - Parameter path: The backup file, which appears only once it is complete.
    /// - Parameter directory: The directory for the temporary local file.
    /// - Parameter seal: The seal key with which to open the backup when verifying it; nil to use the cluster's keys.
    /// - Parameter spareByteCount: The disk space that must stay free in `directory`, since a node refuses writes when
    ///   its disk is nearly full.
    /// - Parameter didBegin: Called once the state that is saved is fixed.
    /// - Throws: ``InsufficientScratchSpace``, or any error of writing the snapshot or the backup.
    package func save(
        to path: String, scratchDirectory directory: String, seal: SealKey?, keepingFree spareByteCount: Int,
        didBegin: () -> Void = {}
    )
        throws -> SnapshotSummary
    {
        let statistics = try store.environment.statistics()
        let copyCount = path.hasPrefix("\(directory)/") ? 2 : 1
        try InsufficientScratchSpace.check(
            directory, for: copyCount * (statistics.usedBytes - statistics.freeBytes), keepingFree: spareByteCount)
        let scratchPath = "\(directory)/scheduled"
        defer { unlink(scratchPath) }
        // Copy the keyring before writing the snapshot, since a key rotation may drop keys that the snapshot still
        // needs.
        let keyring = store.keyring.copy()
        try store.writeSnapshot(to: scratchPath) { _ in
            didBegin()
            return []
        }
        let snapshot = try SnapshotInput(path: scratchPath)
        let writer = try BackupWriter(path: path, keyring: keyring, seals: try rootSeals(of: keyring))
        while case let chunk = try snapshot.read(1 << 20), !chunk.isEmpty { try writer.write(chunk) }
        return try writer.finish(seal: seal, schema: store.schema)
    }
}

extension BackupRecord {
    fileprivate func seals(of nodes: [NodeID]) -> [NodeSeal] { seals.filter { nodes.contains($0.node) } }
}

extension Transition {
    mutating func execute(_ command: BackupCommand, in txn: inout WriteTransaction) throws -> Outcome {
        var record = try store.backups.record(in: txn)
        record.apply(by: command, at: mutation.at)
        if case .setSchedule = command, mutation.level >= .v0_10 {
            try delete(BackupRecord.keyBeforeRestore, in: &txn)
        }
        record.seals = record.seals(of: try store.activeNodes(in: txn))
        try put(record, at: BackupRecord.key, in: &txn)
        try updateForeignWriter(by: command, in: &txn)
        return .done
    }

    mutating func updateForeignWriter(by command: BackupCommand, in txn: inout WriteTransaction) throws {
        let stored = try store.get(ForeignWriter.key, in: txn)
        let updated = stored.applying(command, at: mutation.at)
        guard updated != stored else { return }
        if let updated { try put(updated, in: &txn) } else { try delete(ForeignWriter.key, in: &txn) }
    }

    /// Removes a node's wrapped root key from the ``BackupRecord`` once the ``SealRecord`` has that node's seals.
    /// Otherwise the entry would preserve a root key after its rotation.
    mutating func removeRootSeal(of node: NodeID, in txn: inout WriteTransaction) throws {
        var record = try store.backups.record(in: txn)
        guard !record.seals.isEmpty else { return }
        record.seals = record.seals(of: try store.activeNodes(in: txn).filter { $0 != node })
        try put(record, at: BackupRecord.key, in: &txn)
    }
}
