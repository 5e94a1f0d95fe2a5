internal import AuditRecords
internal import Operator

/// The actions that this capability records, besides API operations.
enum BackupsAuditAction: String, DocumentedAuditAction {
    // Operator commands
    case scheduleSnapshots = "ScheduleSnapshots"
    case drillSnapshot = "DrillSnapshot"
    case restoreSecretFromSnapshot = "RestoreSecretFromSnapshot"
    case undoChange = "UndoChange"
    case readBackup = "ReadBackup"

    // System events
    case scheduledSnapshot = "ScheduledSnapshot"
    case snapshotProof = "SnapshotProof"
    case backupSeriesStarted = "BackupTimelineStarted"

    static let topic = "Backups"

    var summary: String {
        switch self {
        case .scheduleSnapshots: "An operator changed the schedule of snapshots."
        case .drillSnapshot: "An operator started a restore test."
        case .restoreSecretFromSnapshot: "An operator restored a secret or parameter from a backup."
        case .undoChange: "An operator reversed a change with 'conclave operator undo'."
        case .readBackup: "An operator's command read a snapshot of the backup through the node."
        case .scheduledSnapshot: "The cluster saved a scheduled snapshot, or failed to."
        case .snapshotProof: "A snapshot passed or failed its restore test."
        case .backupSeriesStarted: "The continuous backup began a new backup series."
        }
    }
}
