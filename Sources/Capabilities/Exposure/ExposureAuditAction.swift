internal import AuditRecords
internal import Operator

/// The actions that this capability records, besides API operations.
enum ExposureAuditAction: String, DocumentedAuditAction {
    case findValue = "FindValue"

    static let topic = "Exposed values"

    var summary: String {
        switch self {
        case .findValue: "An operator searched all secrets and parameters for a value. The value is not recorded."
        }
    }
}
