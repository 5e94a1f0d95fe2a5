internal import AuditRecords
internal import Operator

/// The system events that this capability records.
enum ParameterStoreAuditAction: String, DocumentedAuditAction {
    case notifyParameterPolicy = "NotifyParameterPolicy"
    case expireParameter = "ExpireParameter"

    static let topic = "Parameters"

    var summary: String {
        switch self {
        case .notifyParameterPolicy: "A parameter's notification policy took effect."
        case .expireParameter: "A parameter's expiration policy took effect."
        }
    }
}
