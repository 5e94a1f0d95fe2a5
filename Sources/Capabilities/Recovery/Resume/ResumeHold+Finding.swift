package import Operator
package import Replicas
internal import State

extension ResumeHold {
    /// Keeps the code of an ordinary pause, so that alerts on it also fire after a restore.
    package func finding(for region: String) -> Finding {
        let cause =
            switch self {
            case .awaitingOperator(let problem):
                problem ?? "It may have changes that this cluster lacks, and that no plan has listed."
            case .approved: "It resumes by itself once it has answered, if that loses nothing more than was accepted."
            }
        return Finding(
            ReplicasFindingCode.regionPaused, subject: "region \(region)",
            text: "The region has got no changes since a restore or recovery paused it, and grows stale. " + cause,
            advice: isApproved
                ? "Bring back the region's nodes or the network."
                : ClusterPermissions.Hold.regionAwaitsResume.advice())
    }
}
