internal import AuditRecords
internal import Operator

/// The actions that this capability records, besides API operations.
enum ApplyAuditAction: String, DocumentedAuditAction {
    case setManagedBy = "SetManagedBy"

    static let topic = "Applied files"

    var summary: String {
        "`conclave apply` recorded which files manage a provider or a receiver, or what a section declares."
    }
}
