internal import Operator

/// The codes of the findings that this capability reports.
enum BackupsFindingCode: String, FindingCode {
    case backupUnscheduled = "backup-unscheduled"
    case backupLagging = "backup-lagging"
    case backupFailing = "backup-failing"
    case backupOverdue = "backup-overdue"
    case backupMissing = "backup-missing"
    case backupNotPruned = "backup-not-pruned"
    case backupUnproved = "backup-unproved"

    static let topic = "Backups"

    var entry: FindingEntry {
        switch self {
        case .backupUnscheduled:
            FindingEntry(
                .advice,
                meaning: """
                    The cluster has no [backup schedule](docs/run/backup.md). It is a warning if a restore has dropped \
                    the schedule.
                    """,
                fix: """
                    Give every node the same `snapshot-directory` or `snapshot-url` and restart it, then run `conclave \
                    operator snapshot schedule --every 6h`. With the Helm chart, only set its `backups` values. On a \
                    restored copy that needs no backup, run the command with `--disable`.
                    """)
        case .backupLagging:
            FindingEntry(
                .warning,
                meaning: """
                    A change is more than 20 seconds old and not in the backup, so losing all nodes would lose it.
                    """,
                fix: """
                    Fix the store; `conclave operator snapshot schedule` shows why the last upload failed. The backup \
                    then catches up by itself.
                    """)
        case .backupFailing:
            FindingEntry(
                .warning,
                meaning: "The last scheduled snapshot failed. It is critical if the schedule has saved nothing yet.",
                fix: "Fix the cause. Setting the schedule again retries at once.")
        case .backupOverdue:
            FindingEntry(
                .warning,
                meaning: """
                    A snapshot is late by its interval or by an hour, whichever is less, and no attempt has reported a \
                    failure. It is critical if the schedule has saved nothing yet.
                    """,
                fix: "Fix the findings on the majority, the clocks and the snapshots' directory or bucket.")
        case .backupMissing:
            FindingEntry(
                .warning,
                meaning: """
                    A node cannot use its `snapshot-directory` or `snapshot-url`, or does not see the newest snapshot \
                    there.
                    """,
                fix: """
                    Mount the same directory on every node, or fix what the text says about S3. If the file is lost, \
                    switch the schedule off and on to save a new one.
                    """)
        case .backupNotPruned:
            FindingEntry(
                .warning,
                meaning: "The leader has saved a snapshot, and could not delete old ones or abort unfinished uploads.",
                fix: "Give it [the rights](docs/run/backup.md#in-s3). The finding ends with the next snapshot.")
        case .backupUnproved:
            FindingEntry(
                .warning,
                meaning: """
                    A trial restore has failed, the first one is late, or the last one is more than 36 hours old.
                    """,
                fix: "Fix the cause, then run `conclave operator snapshot drill`.")
        }
    }
}
