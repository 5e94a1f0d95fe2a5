internal import AuditRecords

/// The actions that this capability records.
enum KubernetesAuditAction: String, AuditAction {
    case trustPods = "TrustPods"
    case distrustPods = "DistrustPods"
}
