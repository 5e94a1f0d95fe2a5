internal import AuditRecords

/// The system events that account for records missing from a trail.
package enum TrailAuditAction: String, AuditAction {
    case auditGap = "AuditGap"
    case auditRecordsDeleted = "AuditRecordsDeleted"
    case auditLossAccepted = "AuditLossAccepted"
}
