internal import CommandLine
internal import Keyring
internal import Node
package import Operator
package import Replicas
package import State

extension BackupsCapability: NewerBackupReporter {
    package func hasUnexaminedBackup(on node: NodeContext) throws -> Bool {
        // The examination ends with a new series.
        let backups = try node.store.backups.record()
        return try backups.schedule != nil && node.store.backups.predatesRevert(backups)
    }

    package func foreignSeries(on node: NodeContext) throws -> String? {
        guard let writer = try node.store.backups.foreignWriter(), !writer.isDismissed else { return nil }
        return SnapshotName(cluster: node.store.keyring.clusterID, scheduledAt: writer.seriesStart).seriesName
    }

    package func report(on backup: RevertRecord.NewerBackup, afterTaking taken: [Difference], node: NodeContext) async
        -> NewerBackupReport
    {
        await LostHistory(snapshots).report(on: backup, afterTaking: taken)
    }
}

extension BackupsCapability: BackupResumer {
    package func droppedSchedule(on node: NodeContext) throws -> String? {
        try node.store.backups.scheduleBeforeRestore().map { String($0.command.drop { $0 != "-" }) }
    }

    package var snapshotStoreProblem: String? {
        do { _ = try snapshots.requireSnapshotStore() } catch { return "\(error)" }
        return nil
    }

    package func resumeSchedule(on node: NodeContext) async throws {
        guard let schedule = try node.store.backups.scheduleBeforeRestore() else { return }
        guard try await node.member.stateHandle.proposeAndWait(.backups(.setSchedule(schedule))) == .done else {
            throw CommandFailure("the cluster did not accept the backup schedule; run this command again")
        }
    }
}
