internal import CommandLine
internal import Node
internal import State

extension NodeContext {
    /// Returns the findings about this node's log and small files.
    func fileFindings(of node: UInt64, at now: Timestamp) -> [Finding] {
        var findings = member.fileVerifier.problems.filter { !$0.file.hasOwnFinding }.map { problem in
            Finding(
                StateFindingCode.fileDamaged, subject: "\(problem.file.path) of node \(node)",
                text: "On node \(node), \(problem). The node would fail to restart.",
                advice: "Do not restart the node. Fix the cause, or replace the node. "
                    + "Then run: conclave cluster verify --data-dir DIRECTORY",
                // Allows for one retry, since a file may be in the middle of its replacement.
                gracePeriod: .seconds(6))
        }
        if let repairedAt = Self.modificationTime(of: directory.repairedFilesList) {
            let isRecent = now.millisecondsSince1970 - repairedAt.millisecondsSince1970 < 86_400_000
            findings.append(
                Finding(
                    StateFindingCode.fileRepaired, severity: isRecent ? .warning : .advice, subject: "node \(node)",
                    text: "Node \(node) has rewritten damaged files: \(repairedPaths.joined(separator: ", ")).",
                    advice: "Check the disk and the memory of node \(node). "
                        + "Then, on its machine, run: rm \(directory.repairedFilesList.shellQuoted)", since: repairedAt)
            )
        }
        return findings
    }
}

extension ClusterFindings {
    /// Reports the nodes that wait for a leader to complete their logs.
    static func logFindings(_ rows: [ClusterStatus.NodeRow]) -> [Finding] {
        let hasLeader = rows.contains { $0.role == .leader }
        let recover = "conclave cluster recover --dry-run --data-dir ITS_DIRECTORY"
        let advice =
            if hasLeader {
                "Wait until the node has caught up, and check its disk."
            } else if rows.count == 1 {
                "Stop the node. Then restore a backup, or continue without those writes: \(recover)"
            } else {
                "Start the nodes that are down. If the undamaged nodes are not a majority, stop all nodes, and continue "
                    + "from the one that has the latest entry: \(recover)"
            }
        return rows.filter { $0.role == .recovering }.map { row in
            Finding(
                StateFindingCode.logDamaged, severity: hasLeader ? .warning : .critical, subject: "node \(row.id)",
                text: "The directory 'log' of node \(row.id) was damaged, and may lack its latest writes. "
                    + "The node does not vote until a leader has sent them.", advice: advice, gracePeriod: .seconds(5))
        }
    }
}
