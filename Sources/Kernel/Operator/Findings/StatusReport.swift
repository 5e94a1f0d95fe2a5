internal import CommandLine
internal import Node
internal import State

/// The answer to `conclave status`.
package struct StatusReport: Codable, Sendable {
    /// The data for the report's first line, which summarizes the cluster.
    package struct Summary: Codable, Sendable {
        let id: String
        let region: String
        /// The node that produced the report.
        let node: UInt64
        let leader: UInt64?
        let nodes: Int
        let nodesAnswering: Int
        /// Nil if no node has verified its state yet.
        let verification: ClusterVerification?
        /// Nil if the cluster does not ship its changes to a backup.
        let backupLag: BackupLag?

        init(_ status: ClusterStatus, backupLag: BackupLag? = nil) {
            self.backupLag = backupLag
            id = status.clusterID
            region = status.region
            node = status.node
            // This node may be cut off from a leader that the others follow.
            leader = status.leader ?? status.nodes.compactMap(\.leader).first
            nodes = status.nodes.count
            nodesAnswering = status.nodes.count(where: \.isReachable)
            verification = ClusterVerification(status.nodes)
        }
    }

    /// Nil if the node does not know the cluster, or the caller may not see it.
    package var cluster: Summary?
    /// Ordered from most to least severe.
    package var findings: [Finding]
    /// Tells the caller that some data is hidden.
    package var notice: String?
    /// Set only for a failover call: the region that the report is about, and the one that the call was signed for.
    var answeringRegion: String?
    var failoverRegion: String?

    package init(cluster: Summary? = nil, findings: [Finding]) {
        self.cluster = cluster
        self.findings = findings.merged
    }

    var needsAttention: Bool { findings.contains { $0.severity != .advice } }

    /// Replaces the `DIRECTORY` placeholder, so that the commands in the advice can be pasted.
    mutating func fillIn(dataDirectory path: String) {
        let directory = DataDirectory(path: path)
        for index in findings.indices { findings[index].advice = directory.fillingIn(findings[index].advice) }
    }

    func text(catalog: FindingCatalog) -> ColouredText {
        var text: ColouredText = ""
        if let answeringRegion, let failoverRegion {
            text +=
                "Region \(answeringRegion) answers for \(failoverRegion). This is the status of \(answeringRegion).\n"
        }
        if let cluster {
            let leader = cluster.leader.map { "node \($0) leads" } ?? "no node leads"
            let nodes = cluster.nodes == 1 ? "node answers" : "nodes answer"
            text +=
                "Cluster \(cluster.id), region \(cluster.region): \(cluster.nodesAnswering) of \(cluster.nodes) \(nodes), \(leader)."
            text += LineWrapping.outputWidth == nil ? " " : "\n"
        } else if notice != nil {
            text += "Nodes, backups and regions: \("not checked", .warning). "
        }
        text += "\(verdict).\n"
        if let verification = cluster?.verification { text += "\(LineWrapping.wrap(verification.summaryLine))\n" }
        // A reverted cluster's new backup series lacks the lost changes.
        let isReverted = findings.contains { $0.code == ClusterFindingCode.clusterReverted.rawValue }
        if let lag = cluster?.backupLag, lag.seconds > 0 || !isReverted { text += "\(lag.text)\n" }
        for block in FindingBlock.blocks(of: findings, catalog: catalog) {
            text += "\n"
            text += block.text
        }
        if PackagedNode.installed != nil, findings.contains(where: { $0.advice.contains("ITS_DIRECTORY") }) {
            let hint =
                "Run a fix with ITS_DIRECTORY on the node concerned. With the package, use sudo and omit --data-dir."
            text += "\n\(LineWrapping.wrap(hint))\n"
        }
        if let notice {
            let hint = answeringRegion.map { " For the items that only \($0) has, add --region \($0)." } ?? ""
            text += "\n\(LineWrapping.wrap(notice + hint))\n"
        }
        return text
    }

    /// A one-line summary for the end of `conclave cluster status`.
    var summaryLine: ColouredText {
        guard needsAttention else { return "" }
        var codes: [String] = []
        for finding in findings where finding.severity != .advice && !codes.contains(finding.code) {
            codes.append(finding.code)
        }
        return "\(attentionCountText) (\(codes.joined(separator: ", "))). Run 'conclave status' for details.\n"
    }

    /// Green only if the report covers the cluster.
    private var verdict: ColouredText {
        if needsAttention { return attentionCountText }
        if notice == nil { return ColouredText("Nothing is wrong", .good) }
        return cluster == nil ? "No finding in your account" : ColouredText("Nothing that you may see is wrong", .good)
    }

    private var attentionCountText: ColouredText {
        let count = findings.filter { $0.severity != .advice }.map(\.count).reduce(0, +)
        return ColouredText(
            count == 1 ? "1 finding needs attention" : "\(count) findings need attention",
            findings.first?.severity.colour)
    }
}
