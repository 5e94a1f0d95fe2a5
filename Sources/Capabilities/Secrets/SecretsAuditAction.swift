internal import AuditRecords
internal import Operator

/// The system events that this capability records.
package enum SecretsAuditAction: String, DocumentedAuditAction {
    case endSecretVersionDelete = "EndSecretVersionDelete"

    package static let topic = "Secrets"

    package var summary: String {
        switch self {
        case .endSecretVersionDelete: "A deleted or replaced secret was removed for good."
        }
    }
}
