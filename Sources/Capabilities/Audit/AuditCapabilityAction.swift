internal import AuditRecords
internal import Operator

/// The actions that this capability records, besides API operations.
enum AuditCapabilityAction: String, DocumentedAuditAction {
    // Operator commands
    case switchAuditOn = "SwitchAuditOn"
    case switchAuditOff = "SwitchAuditOff"
    case readAuditTrail = "ReadAuditTrail"
    case repairAuditTrail = "RepairAuditTrail"
    case acceptAuditLoss = "AcceptAuditLoss"

    // System events
    case startLogging = "StartLogging"
    case stopLogging = "StopLogging"
    case leaderChanged = "LeaderChanged"
    case auditRecordsLost = "AuditRecordsLost"
    case auditRecordsNotForwarded = "AuditRecordsNotForwarded"
    case auditFileClosed = "AuditFileClosed"
    case auditCopiesDeleted = "AuditCopiesDeleted"

    static let topic = "The audit trail"

    var summary: String {
        switch self {
        case .switchAuditOn: "An operator ran 'conclave audit enable'."
        case .switchAuditOff: "An operator ran 'conclave audit disable'."
        case .readAuditTrail: "An operator read the trail."
        case .repairAuditTrail: "An operator repaired a damaged file from its copies."
        case .acceptAuditLoss: "An operator accepted the loss of records."
        case .startLogging: "The node began to record."
        case .stopLogging: "The node stopped recording, because the trail was switched off or the node shut down."
        case .leaderChanged: "The cluster has a new leader."
        case .auditRecordsLost: "The node found that records of its trail were changed or removed."
        case .auditRecordsNotForwarded: "Forwarding skipped records that could not be read."
        case .auditFileClosed: "The node closed its newest file for a repair."
        case .auditCopiesDeleted: "The node deleted copies of another node's records."
        }
    }
}
