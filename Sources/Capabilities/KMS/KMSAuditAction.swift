internal import AuditRecords

/// The system events that this capability records.
enum KMSAuditAction: String, AuditAction {
    case rotateKey = "RotateKey"
    case deleteKey = "DeleteKey"
}
