internal import CommandLine
internal import LMDB
internal import Node
internal import State

internal import struct Raft.NodeID

// What an operator sees of a cluster that is below `FeatureLevel.oldestServed`, and so serves no clients.

extension Finding {
    /// Says what the cluster waits for; nil if it has the level, or if the status is from a release that serves anyway.
    static func upgradeNeeded(_ status: ClusterStatus) -> Finding? {
        let level = FeatureLevel(rawValue: status.level)
        let ownLevelMax = status.nodes.first { $0.id == status.node }?.levelMax ?? 0
        guard level < .oldestServed, ownLevelMax > FeatureLevel.oldestServed.rawValue else { return nil }
        let silent = status.nodes.filter { !$0.isReachable }
        let (cause, advice) =
            if status.upgradeHeld {
                ("The upgrade is held.", "conclave cluster upgrade --activate --data-dir DIRECTORY")
            } else if let first = silent.first {
                (
                    "It waits for \(ClusterFindings.describeNodes(silent.map(\.id))), which must run this release.",
                    status.hasAnsweringMajority
                        ? "Start every node with this release. If node \(first.id) is lost: "
                            + "conclave cluster remove --node \(first.id) --data-dir DIRECTORY"
                        : "If the others still serve with an older release, you can put that back on this node. "
                            + "\(UpgradeReport.adviceForOldRelease) If they are lost for good: conclave cluster recover --help"
                )
            } else {
                (
                    "All nodes answer.",
                    "Wait a moment. If this stays, see whether a node leads: conclave cluster status --data-dir DIRECTORY"
                )
            }
        return Finding(
            status.upgradeHeld ? ClusterFindingCode.upgradeHeld : .upgradeUnfinished, severity: .critical,
            text:
                "This node serves no clients until its upgrade from release \(level.release ?? "") is finished. \(cause)",
            advice: advice, gracePeriod: .seconds(3))
    }
}

extension NodeContext {
    /// Returns why a node that has not started its capabilities waits: for the upgrade, or only to catch up.
    package func reasonToWait() async throws -> Finding {
        guard var finding = Finding.upgradeNeeded(try await status()) else { return .nodeStarting(member.node.id.raw) }
        if let successor = store.recoveryContact.facts.departedNode {
            finding.advice =
                "'conclave cluster recover' has made node \(successor) the successor of this cluster, so treat it as lost. "
                + "Keep this node's data, which may have the only copy of some writes. \(finding.advice)"
        }
        return finding
    }
}

extension DataDirectory {
    /// The level of the node's state, also while a node runs. Nil if it cannot be read, which a start reports or repairs.
    var storedLevel: FeatureLevel? { try? FileReader(directory: stateDirectory)?.clusterLevel() }

    /// Refuses a directory whose upgrade is held at a level at which this release cannot serve. Changes nothing, so the
    /// release that the operator wanted to keep still starts.
    package func checkUpgradeHold() throws {
        guard try UpgradeHold.read(upgradeHoldFile).isHeld, let level = storedLevel, level < .oldestServed else {
            return
        }
        throw CommandFailure(
            "the upgrade is held at release \(level.release ?? ""), where this release cannot serve, and nothing was "
                + "changed; start the release that this node ran before, or give up the rollback on each stopped node: "
                + commandLine("cluster upgrade --activate"))
    }
}
