internal import AuditRecords

/// The system events that this capability records.
enum ParameterStoreAuditAction: String, AuditAction {
    case notifyParameterPolicy = "NotifyParameterPolicy"
    case expireParameter = "ExpireParameter"
}
