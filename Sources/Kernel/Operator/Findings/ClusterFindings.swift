internal import Node
internal import State

/// Derives findings on members, disks, clocks, keys and releases from one node's view of the cluster. Has no side
/// effects.
struct ClusterFindings {
    /// How long a problem must last before it is shown: longer than an election or a node restart takes.
    static let gracePeriod = Swift.Duration.seconds(10)
    /// A peer certificate with fewer days left is reported. A node normally renews it ten days before expiry or,
    /// failing that, extends it five days before.
    private static let certificateDaysMin = 3

    static let lagAdvice =
        "Check its disk and its network. A node that has just joined or returned catches up by itself."

    private let status: ClusterStatus
    private let expectedIndex: UInt64

    /// - Parameter expectedIndex: A node that has not applied this log entry counts as lagging.
    init(_ status: ClusterStatus, expectedIndex: UInt64 = 0) {
        self.status = status
        self.expectedIndex = expectedIndex
    }

    var allFindings: [Finding] {
        immediateFindings + status.nodes.flatMap(findings)
            + [clockFinding, keyRotationFinding, caRotationFinding].compactMap { $0 }
    }

    /// The findings which mean that the cluster's condition is not fully known. `conclave status` shows them without
    /// waiting for their grace period.
    var immediateFindings: [Finding] {
        let findings = [quorumFinding, upgradeFinding] + status.nodes.map(logConflictFinding)
        return findings.compactMap { $0 } + ReachabilityFindings(status: status).findings
            + Self.stateFindings(status.nodes)
    }

    private var quorumFinding: Finding? {
        let voters = status.nodes.filter(\.voter)
        // A leader steps down without a quorum, so a node that follows a leader can serve even if it cannot reach every
        // voter.
        let nodesWithLeader = status.nodes.filter { $0.leader != nil }
        if status.health == .noQuorum, !status.hasAnsweringMajority,
            !nodesWithLeader.contains(where: { $0.id == status.node })
        {
            return Finding(
                ClusterFindingCode.noMajority,
                text:
                    "Node \(status.node) reaches \(status.answeringVoterCount) of \(voters.count) voting nodes, so it refuses reads and writes.",
                advice:
                    "Start the other nodes, or repair the network. If their addresses have changed, restart this node with their new peer "
                    + "addresses: --join HOST:PORT,HOST:PORT. If they are lost for good: conclave cluster recover --help",
                gracePeriod: Self.gracePeriod)
        }
        if status.leader == nil, nodesWithLeader.isEmpty {
            return Finding(
                ClusterFindingCode.noLeader,
                text: "A majority of the nodes answers, but no node leads, so reads and writes are refused.",
                advice:
                    "Fix the findings on disks and clocks, and check that every node reaches every other. The nodes then elect a leader.",
                gracePeriod: Self.gracePeriod)
        }
        guard status.toleratedLosses == 0 else { return nil }
        return Finding(
            ClusterFindingCode.noSpareNode,
            text: status.nodes.count == 1
                ? "The cluster has only one node." : "The cluster stops serving if it loses one more node.",
            advice: spareNodeAdvice(voters: voters))
    }

    private func spareNodeAdvice(voters: [ClusterStatus.NodeRow]) -> String {
        if voters.contains(where: \.mayBeLost) { return "Bring back the nodes that do not answer." }
        guard voters.allSatisfy({ $0.isReachable && $0.isInConsensus && $0.passesBarrier != false }) else {
            return "Fix the other findings on nodes. If there are none, wait for the nodes to catch up."
        }
        let joiningNodes = status.nodes.filter { !$0.voter && !$0.mayBeLost }.map(\.id)
        guard !joiningNodes.isEmpty else { return "conclave cluster add --data-dir DIRECTORY" }
        return
            "Wait for \(Self.describeNodes(joiningNodes)) to finish joining. A new node counts once it has caught up."
    }

    private func logConflictFinding(_ row: ClusterStatus.NodeRow) -> Finding? {
        guard let index = row.conflictIndex else { return nil }
        let recoveryAdvice =
            !status.hasAnsweringMajority
            ? "If no majority is left, then choose the node whose writes shall count, and run conclave cluster recover --dry-run on it."
            : "On another node, find the secrets with conclave audit search, and bring each back with conclave operator snapshot restore-secret. "
                + "Then replace the node."
        return Finding(
            NodeFindingCode.logConflict, subject: "node \(row.id)",
            text:
                "Node \(row.id) (\(row.peerAddress)) has confirmed writes, from log entry \(index) on, that the leader lacks. "
                + "This happens when a data directory is put back from an older copy. The node stays out of the cluster.",
            advice: "Keep the data directory of node \(row.id), and save those writes: "
                + "conclave operator snapshot save FILE --local --data-dir ITS_DIRECTORY. \(recoveryAdvice)")
    }

    private func findings(of row: ClusterStatus.NodeRow) -> [Finding] {
        var nodeFindings: [Finding] = []
        func add(
            _ code: NodeFindingCode, _ text: String, advice: String,
            gracePeriod: Swift.Duration = .zero
        ) {
            nodeFindings.append(
                Finding(code, subject: "node \(row.id)", text: text, advice: advice, gracePeriod: gracePeriod)
            )
        }
        guard row.state == .active else {
            add(
                .nodeLeaving,
                "Node \(row.id) is removed, but counts as a voter until enough of the other nodes answer.",
                advice: "Start the nodes that do not answer, or remove those that are lost.", gracePeriod: .seconds(15))
            return nodeFindings
        }
        if let applied = row.applied, applied < expectedIndex, row.isInConsensus, row.cannotConnectTo == nil {
            add(
                .nodeLagging,
                "Node \(row.id) is more than \(CommitHistory.lagMax.components.seconds) seconds behind the leader.",
                advice: Self.lagAdvice,
                gracePeriod: .seconds(4))
        }
        if row.diskLow == true {
            add(
                .diskLow,
                "Node \(row.id) has less free disk space than reserve-free-bytes, so all nodes refuse writes.",
                advice: "Free some space on node \(row.id). Writes then resume by themselves.")
        }
        if row.clockVerdict == .wrong {
            add(
                .clockWrong,
                "The clock of node \(row.id) is more than five minutes from the majority's, so the node takes no writes.",
                advice: "Set the clock of node \(row.id), for example with: chronyc makestep")
        }
        if let days = row.certificateDays, days < Self.certificateDaysMin {
            add(
                .nodeCertificateExpiring,
                "Node \(row.id) has not renewed the certificate that it shows to other nodes. Less than \(Self.certificateDaysMin) days are left.",
                advice: "Fix the cause that the log of node \(row.id) names. The node then renews the certificate.",
                gracePeriod: .seconds(4))
        }
        return nodeFindings
    }

    private var clockFinding: Finding? {
        guard status.nodes.contains(where: { $0.clockVerdict == .disputed }) else { return nil }
        return Finding(
            ClusterFindingCode.clocksDisputed,
            text: "No majority of the nodes agrees on the time, so writes are refused.",
            advice: "Set the clocks of all nodes, for example with: chronyc makestep", gracePeriod: .seconds(4))
    }

    private var keyRotationFinding: Finding? {
        let keys = status.keys
        if let obstacle = keys.obstacle {
            return Finding(
                ClusterFindingCode.keyRotationStuck,
                text: "The key rotation has stopped, and the old keys stay: \(obstacle) cannot be decrypted.",
                advice:
                    "Delete what is damaged, or replace the node that reports it. Then run: conclave operator rotate-keys --data-dir DIRECTORY"
            )
        }
        guard let unreachableNodes = describeUnreachable(among: keys.waitingFor) else { return nil }
        return Finding(
            ClusterFindingCode.keyRotationStuck,
            text: "The key rotation waits for \(unreachableNodes), and the old keys stay until it ends.",
            advice: "Start or remove \(unreachableNodes).", gracePeriod: Self.gracePeriod)
    }

    private var caRotationFinding: Finding? {
        guard let rotation = status.authorityRotation else { return nil }
        if describeUnreachable(among: rotation.waitingForNodes) != nil || !rotation.waitingForRegions.isEmpty {
            let regions = rotation.waitingForRegions.map { "region \($0)" }
            let blockers = ([describeUnreachable(among: rotation.waitingForNodes)].compactMap { $0 } + regions).joined(
                separator: ", ")
            return Finding(
                ClusterFindingCode.authorityRotationStuck, text: "The rotation of the authority waits for \(blockers).",
                advice:
                    "Start or remove a node that is down. A region must be reachable, and not paused.",
                gracePeriod: .seconds(15))
        }
        guard rotation.phase == .trusting, !rotation.isWaiting else { return nil }
        return Finding(
            ClusterFindingCode.authorityRotationUnfinished,
            text:
                "The old authority stays valid until you finish its rotation. First let all clients trust both, and give applications new tokens.",
            advice: "conclave operator rotate-authority --finish --data-dir DIRECTORY")
    }

    private var upgradeFinding: Finding? {
        let activateCommand = "conclave cluster upgrade --activate --data-dir DIRECTORY"
        let releases = Dictionary(grouping: status.nodes, by: \.version).sorted {
            FeatureLevel.isVersion($0.key, before: $1.key)
        }
        let releaseList = releases.map { "\($0.key) on \(Self.describeNodes($0.value.map(\.id)))" }.joined(
            separator: "; ")
        let isHeld = status.upgradeHeld
        guard UpgradeReport(status).isComplete else {
            let effect = "Until the upgrade is finished, its new features are off."
            return Finding(
                isHeld ? ClusterFindingCode.upgradeHeld : .upgradeUnfinished,
                text: "\(isHeld ? "The upgrade is held. " : "")Releases: \(releaseList). \(effect)",
                advice: isHeld ? activateCommand : "Start every node with the new release.",
                gracePeriod: Self.gracePeriod)
        }
        if isHeld {
            return Finding(
                ClusterFindingCode.upgradeHeld, severity: .advice,
                text: "The next upgrade is held, and will wait for you.",
                advice: activateCommand)
        }
        guard releases.count > 1 else { return nil }
        return Finding(
            ClusterFindingCode.upgradeUnfinished, severity: .advice, text: "Releases: \(releaseList).",
            advice: "Start every node with the new release.")
    }

    /// Describes which of the given nodes nobody hears from, such as "nodes 2, 3"; nil if all are running.
    private func describeUnreachable(among ids: [UInt64]) -> String? {
        let unreachableIDs = ids.filter { id in !status.nodes.contains { $0.id == id && !$0.mayBeLost } }
        return unreachableIDs.isEmpty ? nil : Self.describeNodes(unreachableIDs)
    }

    static func describeNodes(_ ids: [UInt64]) -> String {
        (ids.count == 1 ? "node " : "nodes ") + ids.map { "\($0)" }.joined(separator: ", ")
    }
}
