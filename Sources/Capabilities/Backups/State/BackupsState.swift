internal import ByteCodec
internal import LMDB
internal import Raft
internal import Seals
internal import State

/// Declares the backups' part of the replicated state: two rows in the table `cluster`.
enum BackupsState {
    static let description = StateDescription(
        commands: [BackupCommand.self], observers: [BackupsObserver()],
        comparisonRules: [.exempt("cluster", prefix: "backups".utf8, because: "a restore ends the schedule")])
}

extension StateKeys {
    /// The key of the ``BackupRecord``.
    static let backups = ShortBytes { $0.write(raw: "backups".utf8.span.bytes) }
    /// The key of the ``BackupRecord`` that a restore has dropped. The row exists until the operator sets a schedule.
    static let backupsBeforeRestore = ShortBytes { $0.write(raw: "backupsBeforeRestore".utf8.span.bytes) }
}

private struct BackupsObserver: SealObserver {
    func handle(_ event: StateEvent, in transition: inout Transition, _ txn: inout WriteTransaction) throws {
        switch event {
        // Drop the schedule after a restore, because the original cluster may still be running it.
        case .restored: try transition.delete(transition.tables.cluster, key: StateKeys.backups.span.bytes, in: &txn)
        // A recovery may have lost committed entries, so the log no longer continues the files in the store.
        case .refounded(isRestored: false) where transition.mutation.level >= .v0_10:
            if try transition.store.backups(in: txn).schedule != nil {
                _ = try transition.execute(BackupCommand.startTimeline, in: &txn)
            }
        case .accountWillChange, .accountChanged, .unusedTokensRevoked, .refounded: break
        }
    }

    func separateFromOriginal(_ store: StateStore, in txn: inout WriteTransaction) throws {
        let record = try store.backups(in: txn)
        guard let schedule = record.schedule else { return }
        var droppedRecord = BackupRecord()
        droppedRecord.schedule = schedule
        try store.sealOutsideLog(
            droppedRecord.encode(), in: store.tables.cluster, key: StateKeys.backupsBeforeRestore, &txn)
    }

    func sealsWereReported(by node: NodeID, in transition: inout Transition, _ txn: inout WriteTransaction) throws {
        try transition.removeRootSeal(of: node, in: &txn)
    }
}
