internal import LMDB
internal import Raft
internal import Seals
internal import State

/// Declares the backups' part of the replicated state: three rows in the table `cluster`.
enum BackupsState {
    static let description = StateDescription(
        commands: [BackupCommand.self], rows: [BackupRecord.self, ForeignWriter.self], observers: [BackupsObserver()],
        comparisonRules: [
            .exempt(BackupRecord.self, because: "a restore ends the schedule"),
            .exempt(ForeignWriter.self, because: "it ends with the schedule"),
        ])
}

private struct BackupsObserver: SealObserver {
    func handle(_ event: StateEvent, in transition: inout Transition, _ txn: inout WriteTransaction) throws {
        switch event {
        // Drop the schedule after a restore, because the original cluster may still be running it.
        case .restored:
            try transition.delete(BackupRecord.key, in: &txn)
            try transition.updateForeignWriter(by: .setSchedule(nil), in: &txn)
        // A recovery may have lost committed entries, so the log no longer continues the files in the store.
        case .refounded(isRestored: false) where transition.mutation.level >= .v0_10:
            if try transition.store.backups.record(in: txn).schedule != nil {
                _ = try transition.execute(BackupCommand.startSeries, in: &txn)
            }
        case .accountWillChange, .accountChanged, .unusedTokensRevoked, .refounded, .reverted, .superseded, .rejoined,
            .promoted:
            break
        }
    }

    func separateFromOriginal(_ store: StateStore, in txn: inout WriteTransaction) throws {
        let record = try store.backups.record(in: txn)
        guard let schedule = record.schedule else { return }
        var droppedRecord = BackupRecord()
        droppedRecord.schedule = schedule
        try store.sealOutsideLog(droppedRecord, at: BackupRecord.keyBeforeRestore, &txn)
    }

    func sealsWereReported(by node: NodeID, in transition: inout Transition, _ txn: inout WriteTransaction) throws {
        try transition.removeRootSeal(of: node, in: &txn)
    }
}
