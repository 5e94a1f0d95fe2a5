internal import AuditRecords

/// The actions that this capability records, besides API operations.
enum BackupsAuditAction: String, AuditAction {
    // Operator commands
    case scheduleSnapshots = "ScheduleSnapshots"
    case drillSnapshot = "DrillSnapshot"
    case restoreSecretFromSnapshot = "RestoreSecretFromSnapshot"
    case undoChange = "UndoChange"
    case readBackup = "ReadBackup"

    // System events
    case scheduledSnapshot = "ScheduledSnapshot"
    case snapshotProof = "SnapshotProof"
    case backupTimelineStarted = "BackupTimelineStarted"
}
