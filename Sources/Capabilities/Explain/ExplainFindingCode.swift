internal import Operator

/// The codes of the findings that this capability reports.
enum ExplainFindingCode: String, FindingCode {
    case denyNeverApplies = "deny-never-applies"

    static let topic = "Access"

    var entry: FindingEntry {
        switch self {
        case .denyNeverApplies:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "No request can meet a condition of a stored Deny.",
                fix: "Correct the condition.")
        }
    }
}
