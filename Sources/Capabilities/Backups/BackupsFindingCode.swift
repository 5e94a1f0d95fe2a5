internal import Operator

/// The codes of the findings that this capability reports.
enum BackupsFindingCode: String, FindingCode {
    case backupUnscheduled = "backup-unscheduled"
    case backupLagging = "backup-lagging"
    case backupFailing = "backup-failing"
    case backupOverdue = "backup-overdue"
    case backupMissing = "backup-missing"
    case backupVanished = "backup-vanished"
    case backupNotPruned = "backup-not-pruned"
    case backupUnproved = "backup-unproved"
    case backupIncomplete = "backup-incomplete"
    case backupDatedAhead = "backup-dated-ahead"
    case backupForeignWriter = "backup-foreign-writer"

    static let topic = "Backups"

    var entry: FindingEntry {
        switch self {
        case .backupUnscheduled:
            FindingEntry(
                .advice, fixTouches: .production, concernsStandby: false,
                meaning: """
                    The cluster has no [backup schedule](docs/run/backup.md). It is a warning if a restore has dropped \
                    the schedule.
                    """,
                fix: """
                    Give every node the same `snapshot-directory` or `snapshot-url` and restart it, then run `conclave \
                    operator snapshot schedule --every 6h`. With the Helm chart, only set its `backups` values. After a \
                    restore, `conclave operator resume` brings the schedule back. On a copy that needs no backup, run \
                    `snapshot schedule --disable`.
                    """)
        case .backupLagging:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    A change is more than 20 seconds old and not in the backup, so losing all nodes would lose it.
                    """,
                fix: """
                    Fix the store; `conclave operator snapshot schedule` shows why the last upload failed. The backup \
                    then catches up by itself.
                    """)
        case .backupFailing:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "The last scheduled snapshot failed. It is critical if the schedule has saved nothing yet.",
                fix: "Fix the cause. Setting the schedule again retries at once.")
        case .backupOverdue:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    A snapshot is late by its interval or by an hour, whichever is less, and no attempt has reported a \
                    failure. It is critical if the schedule has saved nothing yet.
                    """,
                fix: "Fix the findings on the majority, the clocks and the snapshots' directory or bucket.")
        case .backupMissing:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    A node could not take over the backup: it cannot write to its `snapshot-directory` or \
                    `snapshot-url`, or the newest snapshot there is missing, unreadable or archived.
                    """,
                fix: """
                    Mount the same directory on every node, and run all nodes as [one uid](docs/run/backup.md#in-a-shared-directory). \
                    For S3, fix what the text says. If the file is lost, the leader saves a new one within five minutes.
                    """)
        case .backupVanished:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    After its start, the leader found none of the cluster's snapshots, so it could not check for \
                    [reverted machines](docs/run/backup.md#reverted-machines).
                    """,
                fix: """
                    Mount the backup's volume while the node runs. If the backup was moved on purpose or is lost, set \
                    the schedule again on that node.
                    """)
        case .backupNotPruned:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "The leader has saved a snapshot, and could not delete old ones or abort unfinished uploads.",
                fix: "Give it [the rights](docs/run/backup.md#in-s3). The finding ends with the next snapshot.")
        case .backupUnproved:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    A trial restore has failed, the first one is late, or the last one is more than 36 hours old.
                    """,
                fix: "Fix the cause, then run `conclave operator snapshot drill`.")
        case .backupIncomplete:
            FindingEntry(
                .advice, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    Files of the backup are missing or cut, so `conclave operator snapshot list` leaves out the moments \
                    that need them. The leader makes the present restorable again by itself.
                    """,
                fix: """
                    Find what deletes or changes files in the store, and put them back if you have a copy. Otherwise the \
                    finding ends when that part of the backup is pruned.
                    """)
        case .backupForeignWriter:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    The backup has files that this cluster has not written, as from a \
                    [cloned machine](docs/run/backup.md#a-cloned-machine), or a practice copy that was resumed by mistake. \
                    The cluster backs up into another series.
                    """,
                fix:
                    "Stop the clone or copy. Then set the schedule again on the original, which marks its series as the right one. "
                    + "If there is neither, the machines were reverted: restore the series that the finding names."
            )
        case .backupDatedAhead:
            FindingEntry(
                .advice, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "A snapshot's name has a time in the future, so a leader's clock was wrong, or is now.",
                fix: """
                    Check the clocks. The snapshot is pruned in its turn, unless the schedule has `--no-continuous`. \
                    Then delete it yourself, since a restore would take it for the newest.
                    """)
        }
    }
}
