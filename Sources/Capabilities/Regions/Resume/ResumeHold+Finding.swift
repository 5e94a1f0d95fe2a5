internal import Operator
internal import Replicas

extension ResumeHold {
    /// Keeps the code of an ordinary pause, so that alerts on it also fire after a restore.
    func finding(for region: String) -> Finding {
        let cause =
            switch self {
            case .awaitingOperator(let problem): problem ?? "It may have changes that the backup lacked."
            case .approved: "It resumes by itself once it has answered, if that loses nothing more than was accepted."
            }
        return Finding(
            ReplicasFindingCode.regionPaused, subject: "region \(region)",
            text: "The region has got no changes since a restore paused it, and grows stale. " + cause,
            advice: isApproved
                ? "Bring back the region's nodes or the network." : "conclave operator resume --data-dir DIRECTORY")
    }
}
