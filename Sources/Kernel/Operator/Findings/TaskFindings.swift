internal import State

/// Derives `task-failing` from a node's ``TaskFailures``. All tasks of a node share one finding, since several that
/// fail together usually have one cause.
struct TaskFindings {
    /// The faults that make tasks fail on every node.
    private static let clusterFaults: [any FindingCode] = [
        ClusterFindingCode.noMajority, ClusterFindingCode.noLeader, ClusterFindingCode.clocksDisputed,
        NodeFindingCode.diskLow,
    ]
    /// The faults that make tasks fail on the node that has them.
    private static let nodeFaults: [NodeFindingCode] = [
        .diskHangs, .clockWrong, .logConflict, .nodeLagging, .nodeLeaving, .nodeCannotConnect,
    ]
    private static let reasonCharacterCountMax = 300

    let node: UInt64
    let registry: FindingRegistry

    private var subject: String { "node \(node)" }

    /// Discards the failed proposals that a known fault explains. Work that is no longer needed after an outage records
    /// no success, so its failures would otherwise begin the finding once the outage is over.
    func check(_ failures: TaskFailures) -> [Finding] {
        if hasKnownFault { failures.removeProposalFailures() }
        return findings(for: failures.persistentFailures())
    }

    /// While a known fault explains failures, the finding does not begin. One that began before the fault stays.
    func findings(for failures: [TaskFailures.Failure]) -> [Finding] {
        guard !failures.isEmpty else { return [] }
        guard hasKnownFault else { return [finding(for: failures)] }
        let isShown = registry.activeFindings.contains { $0.code == NodeFindingCode.taskFailing.rawValue }
        let ownFailures = failures.filter { !$0.isProposalFailure }
        return isShown && !ownFailures.isEmpty ? [finding(for: ownFailures)] : []
    }

    private var hasKnownFault: Bool {
        registry.observedIdentities.contains { finding in
            Self.clusterFaults.contains { $0.rawValue == finding.code }
                || (finding.subject == subject && Self.nodeFaults.contains { $0.rawValue == finding.code })
        }
    }

    private func finding(for failures: [TaskFailures.Failure]) -> Finding {
        let sentences = Dictionary(grouping: failures, by: \.reason).map { reason, failures in
            let tasks = failures.map(\.task).joined(separator: ", or ")
            return "Node \(node) cannot \(tasks): \(reason.prefix(Self.reasonCharacterCountMax))."
        }
        return Finding(
            NodeFindingCode.taskFailing, subject: subject, text: sentences.sorted().joined(separator: " "),
            advice: "Fix that cause; the node retries by itself. If the cause is unclear, check the log and the disk "
                + "of node \(node), and run: conclave cluster verify --data-dir DIRECTORY",
            gracePeriod: ClusterFindings.gracePeriod)
    }
}
