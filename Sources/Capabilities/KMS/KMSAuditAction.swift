internal import AuditRecords
internal import Operator

/// The system events that this capability records.
enum KMSAuditAction: String, DocumentedAuditAction {
    case rotateKey = "RotateKey"
    case deleteKey = "DeleteKey"

    static let topic = "KMS keys"

    var summary: String {
        switch self {
        case .rotateKey: "A KMS key got new material."
        case .deleteKey: "A KMS key was deleted."
        }
    }
}
