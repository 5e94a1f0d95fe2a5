internal import AuditRecords
internal import Operator

/// The actions that this capability records, besides API operations.
enum AccessRequestsAuditAction: String, DocumentedAuditAction {
    case accessRequestClosed = "AccessRequestClosed"

    static let topic = "Access requests"

    var summary: String {
        switch self {
        case .accessRequestClosed: "A request was denied or ended, nobody answered it, or its approved time is over."
        }
    }
}
