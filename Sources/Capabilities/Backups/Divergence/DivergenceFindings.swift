internal import CommandLine
internal import Node
internal import Operator
internal import Raft
internal import State
internal import Synchronization

extension ForeignWriter {
    func finding(cluster: String, schedule: BackupSchedule) -> Finding? {
        guard !isDismissed else { return nil }
        let series = SnapshotName(cluster: cluster, scheduledAt: seriesStart).seriesName
        return Finding(
            BackupsFindingCode.backupForeignWriter,
            text:
                "The backup series '\(series)' has files that this cluster has not written, so a clone of its machines "
                + "may be running, or a restored copy that was resumed. This cluster backs up into another series. If "
                + "that copy is the true successor, stop this cluster. If there is no clone and no copy, these machines "
                + "were reverted, and lack that series' values and revocations: restore its newest snapshot with "
                + "'conclave operator snapshot restore SNAPSHOT --at latest'.",
            advice:
                "If there is a clone or a practice copy, stop it. Then, only on the original: "
                + "\(schedule.command) --data-dir DIRECTORY",
            since: noticedAt)
    }
}

extension SharedSnapshots {
    func vanishedFinding(_ backups: BackupRecord) -> Finding? {
        guard let schedule = backups.schedule, let name = vanishedSnapshot.withLock({ $0 }) else { return nil }
        let directory = settings.dataDirectory.hasPrefix("/") ? settings.dataDirectory.shellQuoted : "ITS_DIRECTORY"
        return Finding(
            BackupsFindingCode.backupVanished, subject: "node \(member.node.id)",
            text:
                "After its start, the node found none of the cluster's snapshots, such as "
                + "'\(settings.store?.address(of: name) ?? name)'. So it could not check whether the cluster has started "
                + "from older disks, with old values and revoked keys. New backups go to that place, unless a region shows a revert.",
            advice:
                "Mount the backup's volume while the node runs. If the backup was moved on purpose or is lost, "
                + "confirm that on this node: \(schedule.command) --data-dir \(directory)")
    }
}

extension RevertRecord.NewerBackup {
    /// The finding while the log has not accepted the record of the revert.
    var unrecordedFinding: Finding {
        Finding(
            ClusterFindingCode.clusterReverted,
            text:
                "This cluster has started from older disks. It lacks changes from \(from.rfc3339) to \(until.rfc3339), "
                + "which the backup series '\(series)' has. It cannot be resumed until it accepts writes.",
            advice: "Restore the newest snapshot of that series with --at latest, or fix the other findings and run "
                + "'conclave operator resume'.")
    }
}
