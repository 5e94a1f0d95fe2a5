internal import Node

/// Derives the findings on nodes that do not answer, cannot connect to others, or serve no reads. Has no side effects.
struct ReachabilityFindings {
    /// The findings in which a node blames the peers that it does not reach.
    private static let blamingCodes = [
        NodeFindingCode.nodeUnreachable.rawValue, ClusterFindingCode.keyRotationStuck.rawValue,
    ]

    let status: ClusterStatus

    var findings: [Finding] {
        status.nodes.filter { $0.state == .active }.compactMap { row in
            row.isReachable ? cannotConnectFinding(row) ?? barrierFinding(row) : unreachableFinding(row)
        }
    }

    /// Corrects a node's findings by this status, which is newer and may know more. A node that cannot connect
    /// may blame its peers, and suggest removing them.
    func corrected(_ findings: [Finding], reportedBy reporter: UInt64) -> [Finding] {
        let cannotConnect = row(reporter)?.cannotConnectTo != nil
        return findings.compactMap { finding in
            if cannotConnect, reporter != status.node, Self.blamingCodes.contains(finding.code) { return nil }
            guard finding.code == NodeFindingCode.nodeUnreachable.rawValue,
                let subject = status.nodes.first(where: { "node \($0.id)" == finding.subject }), !subject.mayBeLost
            else { return finding }
            var finding = finding
            finding.advice = Self.networkAdvice(for: subject)
            return finding
        }
    }

    private func row(_ id: UInt64) -> ClusterStatus.NodeRow? { status.nodes.first { $0.id == id } }

    private func unreachableFinding(_ peer: ClusterStatus.NodeRow) -> Finding? {
        if peer.sealed == true {
            return Finding(
                NodeFindingCode.nodeSealed, subject: "node \(peer.id)",
                text: "Node \(peer.id) (\(peer.peerAddress)) waits for its keys.",
                advice: "conclave operator open --data-dir ITS_DIRECTORY", gracePeriod: ClusterFindings.gracePeriod)
        }
        // A leader reports the peer all the same, so that its notifications know that the peer's findings are missing.
        if row(status.node)?.cannotConnectTo?.contains(peer.id) == true, status.leader != status.node { return nil }
        return Finding(
            NodeFindingCode.nodeUnreachable, subject: "node \(peer.id)",
            text: "Node \(peer.id) (\(peer.peerAddress)) does not answer node \(status.node).",
            advice: advice(forUnreachable: peer), gracePeriod: ClusterFindings.gracePeriod)
    }

    private func advice(forUnreachable peer: ClusterStatus.NodeRow) -> String {
        guard peer.mayBeLost else { return Self.networkAdvice(for: peer) }
        let restart = "Start it, or check its disk and network."
        // A removal needs a majority.
        guard status.hasAnsweringMajority else { return restart }
        return restart + " If it is lost: conclave cluster remove --node \(peer.id) --data-dir DIRECTORY"
    }

    private static func networkAdvice(for row: ClusterStatus.NodeRow) -> String {
        "Node \(row.id) is running. Let every other node connect to \(row.peerAddress): check firewalls, routes and DNS."
    }

    private func cannotConnectFinding(_ node: ClusterStatus.NodeRow) -> Finding? {
        guard let peers = node.cannotConnectTo else { return nil }
        let addresses = peers.map { row($0)?.peerAddress ?? "node \($0)" }.joined(separator: ", ")
        return Finding(
            NodeFindingCode.nodeCannotConnect, subject: "node \(node.id)",
            text: "Node \(node.id) cannot connect to \(ClusterFindings.describeNodes(peers)), although connections to "
                + "it work." + (node.passesBarrier == false ? " It serves no clients." : ""),
            advice: "Let node \(node.id) connect to \(addresses): check firewalls, routes and DNS. Its log has the "
                + "error. Keep the other nodes running until then.",
            gracePeriod: ClusterFindings.gracePeriod)
    }

    /// Reports a failing barrier whose cause has no finding of its own.
    private func barrierFinding(_ node: ClusterStatus.NodeRow) -> Finding? {
        guard node.passesBarrier == false, node.leader != nil, node.isInConsensus, node.diskHangs != true,
            node.verification?.isHealthy != false
        else { return nil }
        return Finding(
            NodeFindingCode.nodeLagging, severity: status.health == .noQuorum ? .critical : .warning,
            subject: "node \(node.id)",
            text: "Node \(node.id) knows a leader, but has completed no read for 5 seconds.",
            advice: ClusterFindings.lagAdvice, gracePeriod: ClusterFindings.gracePeriod)
    }
}
