internal import Operator

/// The codes of the findings that this capability reports.
enum KubernetesFindingCode: String, FindingCode {
    case chartNotApplied = "chart-not-applied"

    static let topic = "Kubernetes"

    var entry: FindingEntry {
        switch self {
        case .chartNotApplied:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    A node cannot reach Kubernetes' API server, or cannot apply a value of the [Helm \
                    chart](docs/run/kubernetes.md), such as `replicas`, `signIn` or another `region`.
                    """,
                fix: "Fix the cause that the finding names, or change the value.")
        }
    }
}
