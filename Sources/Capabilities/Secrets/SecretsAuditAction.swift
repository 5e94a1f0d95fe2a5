internal import AuditRecords

/// The system events that this capability records.
package enum SecretsAuditAction: String, AuditAction {
    case endSecretVersionDelete = "EndSecretVersionDelete"
}
