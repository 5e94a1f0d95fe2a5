internal import CommandLine
internal import Keyring
internal import Node
package import Replicas
package import State

/// Tells a recovery what the backup of a running node has, and resumes that backup.
package struct BackupWitness: Sendable {
    let snapshots: SharedSnapshots

    private var store: StateStore { snapshots.store }

    /// Whether a reverted cluster has a backup in which its leader has not yet looked for newer files.
    package func isUnexamined() throws -> Bool {
        // The examination ends with a new series.
        let backups = try store.backups.record()
        return try backups.schedule != nil && store.backups.predatesRevert(backups)
    }

    /// Returns the series that has another writer's files, until the operator has dismissed that finding.
    package func foreignSeries() throws -> String? {
        guard let writer = try store.backups.foreignWriter(), !writer.isDismissed else { return nil }
        return SnapshotName(cluster: store.keyring.clusterID, scheduledAt: writer.seriesStart).seriesName
    }

    /// - Parameter taken: The changes that the cluster is about to take from regions.
    package func report(on backup: RevertRecord.NewerBackup, afterTaking taken: [Difference]) async -> NewerBackupReport
    {
        await LostHistory(snapshots.history).report(on: backup, afterTaking: taken)
    }

    /// Compares a recovered cluster with the backup from before its recovery.
    package func compare(with former: RecoveryRecord.FormerBackup, recoveredAt time: Timestamp) async
        -> FormerBackupVerdict
    {
        await FormerBackupSearch(history: snapshots.history, former: former, recoveredAt: time).run()
    }

    /// The schedule that a restore has dropped, as the options that would set it; nil if there is none, or another was
    /// set since.
    package func droppedSchedule() throws -> String? {
        try store.backups.scheduleBeforeRestore().map { String($0.command.drop { $0 != "-" }) }
    }

    /// Why this node has nowhere to save snapshots; nil if it has.
    package var storeProblem: String? {
        do { _ = try snapshots.requireSnapshotStore() } catch { return "\(error)" }
        return nil
    }

    /// Sets the dropped schedule again, if there is one.
    package func resumeSchedule() async throws {
        guard let schedule = try store.backups.scheduleBeforeRestore() else { return }
        guard try await snapshots.member.stateHandle.proposeAndWait(.backups(.setSchedule(schedule))) == .done else {
            throw CommandFailure("the cluster did not accept the backup schedule; run this command again")
        }
    }
}
