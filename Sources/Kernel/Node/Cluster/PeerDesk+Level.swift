internal import Logging
internal import NIOCore
internal import Raft
internal import State

/// Determines when the cluster's ``FeatureLevel`` rises, and manages the operator's hold on it.
extension PeerDesk {
    /// The level to which the leader should raise the cluster.
    var targetLevel: FeatureLevel {
        let peerLevels = freshStatuses().map { (NodeID($0.id), FeatureLevel(rawValue: $0.levelMax)) }
        let localLevel = (node.id, FeatureLevel(rawValue: configuration.node.raft.featureLevelMax))
        return MembershipPlan.level(
            node.board.facts.membership.membership,
            known: Dictionary(peerLevels + [localLevel]) { _, localLevel in localLevel },
            isHeld: hold.latest.isHeld)
    }

    /// Sets or releases the hold at the operator's request.
    ///
    /// - Throws: If the hold cannot be persisted. In that case nothing changes.
    func setUpgradeHold(_ isHeld: Bool) throws { try changeHold { try $0.setHeld(isHeld) } }

    /// Merges the upgrade hold that a peer reports. `peerHold` is nil while the peer repairs its state.
    func mergeUpgradeHold(_ peerHold: UpgradeHold?) {
        guard let peerHold else { return }
        let previousHold = hold.latest
        do {
            try changeHold { try $0.merge(peerHold) }
        } catch {
            guard hold.latest != previousHold else { return }
            logger.error("the hold of the upgrade cannot be saved", metadata: ["error": "\(error)"])
        }
    }

    private func changeHold(_ change: (inout UpgradeHoldStore) throws -> Void) throws {
        let wasHeld = hold.latest.isHeld
        defer {
            if hold.latest.isHeld != wasHeld {
                logger.notice(
                    wasHeld
                        ? "upgrades are not held any more"
                        : "upgrades are held: none begins until you run 'conclave cluster upgrade --activate'")
            }
        }
        try change(&hold)
    }
}

extension Node {
    /// Raises a new single-node cluster to the newest level, before anything else enters its log.
    package func beginAtNewestLevel() async throws {
        while board.featureLevel < .newest {
            // The change is refused until the node has become leader.
            _ = try await change(.raiseFeatureLevel(to: FeatureLevel.newest.rawValue)).get()
            try await Task.sleep(for: .milliseconds(5))
        }
    }
}
