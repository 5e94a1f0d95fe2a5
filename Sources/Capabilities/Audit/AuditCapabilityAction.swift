internal import AuditRecords

/// The actions that this capability records, besides API operations.
enum AuditCapabilityAction: String, AuditAction {
    // Operator commands
    case switchAuditOn = "SwitchAuditOn"
    case switchAuditOff = "SwitchAuditOff"
    case readAuditTrail = "ReadAuditTrail"
    case repairAuditTrail = "RepairAuditTrail"
    case acceptAuditLoss = "AcceptAuditLoss"

    // System events
    case startLogging = "StartLogging"
    case stopLogging = "StopLogging"
    case leaderChanged = "LeaderChanged"
    case auditRecordsLost = "AuditRecordsLost"
    case auditRecordsNotForwarded = "AuditRecordsNotForwarded"
    case auditFileClosed = "AuditFileClosed"
    case auditCopiesDeleted = "AuditCopiesDeleted"
}
