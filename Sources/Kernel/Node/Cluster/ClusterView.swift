package import PeerLinks
package import Raft

/// What a node knows of the cluster at one moment.
package struct ClusterView: Sendable {
    package var localStatus: NodeStatus
    /// The statuses that peers have reported in the last few seconds.
    package var peerStatuses: [NodeStatus]
    package var links: [NodeID: PeerStatistics] = [:]
    /// The number of queued reads from this node's clients.
    package var waitingReadCount = 0
    /// The clocks of this node and of the peers that respond.
    package var clocks: [NodeID: ClockReport] = [:]
    /// The peers whose requests have reached this node in the last few seconds.
    var callers: [NodeID] = []

    package var allStatuses: [NodeStatus] { [localStatus] + peerStatuses }

    /// The node that reports itself as leader in the newest known term. A deposed leader that has not yet noticed does
    /// not count.
    package var leader: NodeStatus? {
        let newestTerm = allStatuses.map(\.term).max()
        return allStatuses.first { $0.role == .leader && $0.term == newestTerm }
    }

    /// Returns a node's role. A deposed leader that still claims to lead is shown as a follower.
    package func role(of status: NodeStatus) -> NodeRole {
        status.role == .leader && status.id != leader?.id ? .follower : status.role
    }

    /// Returns the number of entries that the leader has committed and the node has not applied; nil if there is no
    /// leader.
    package func lag(of status: NodeStatus) -> UInt64? {
        leader.map { $0.commit > status.applied ? $0.commit - status.applied : 0 }
    }

    /// Whether the node's lag is within the limit for promoting a learner to voter. The next write may have to wait for
    /// a node that lags more.
    package func hasCaughtUp(_ status: NodeStatus) -> Bool { (lag(of: status) ?? 0) <= Limits().catchUpEntriesMax }

    /// Returns how many more voters can fail without losing quorum; nil if quorum is already lost. Only voters that pass
    /// the read barrier count. A single one proves a quorum, even while the others cannot apply what they store.
    package func failureTolerance(of voters: [NodeID]) -> Int? {
        let passingCount = voters.count { status(of: $0)?.passesBarrier == true }
        guard hasMajority(of: voters), passingCount > 0 else { return nil }
        return max(0, passingCount - (voters.count / 2 + 1))
    }

    /// Returns the failed nodes if removing `node` would leave no majority of working voters. Empty if the removal is
    /// safe.
    ///
    /// - Parameter activeNodes: The nodes that no operator has removed. Non-voters count only if they work, since only
    ///   then are they promoted.
    package func failedNodes(blockingRemovalOf node: NodeID, activeNodes: [NodeID], voters: [NodeID]) -> [NodeID] {
        let isReachableFromOthers = status(of: node) == nil && isRunning(node)
        // Removing a dead node never costs a vote.
        guard isInConsensus(node) || isReachableFromOthers, activeNodes.contains(node) else { return [] }
        let remainingNodes = activeNodes.filter { $0 != node }
        let futureVoters = remainingNodes.filter { voters.contains($0) || isWorking($0) }
        return futureVoters.count(where: isWorking) > futureVoters.count / 2
            ? [] : remainingNodes.filter { !isWorking($0) }
    }

    func status(of node: NodeID) -> NodeStatus? { allStatuses.first { $0.id == node.raw } }

    private func isInConsensus(_ node: NodeID) -> Bool { status(of: node)?.isInConsensus == true }

    private func isWorking(_ node: NodeID) -> Bool { status(of: node)?.isWorking == true }

    /// Whether a majority of the voters responds, and no responding node has had recent contact with `node`.
    package func isUnreachable(_ node: NodeID, for voters: [NodeID]) -> Bool {
        hasMajority(of: voters) && allStatuses.allSatisfy { $0.id != node.raw && !$0.heard.contains(node.raw) }
    }

    /// Whether more than half of the voters respond.
    package func hasMajority(of voters: [NodeID]) -> Bool { voters.count(where: isInConsensus) > voters.count / 2 }
}
