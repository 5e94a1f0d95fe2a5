internal import AuditRecords
internal import Operator

/// The actions that this capability records.
enum KubernetesAuditAction: String, DocumentedAuditAction {
    case trustPods = "TrustPods"
    case distrustPods = "DistrustPods"

    static let topic = "Kubernetes"

    var summary: String {
        switch self {
        case .trustPods: "An operator let pods join by their service account's token."
        case .distrustPods: "An operator withdrew that trust."
        }
    }
}
