package import PeerLinks
package import Raft

/// What a node knows of the cluster at one moment.
package struct ClusterView: Sendable {
    package var own: NodeStatus
    /// What the others said of themselves within the last seconds.
    package var others: [NodeStatus]
    package var links: [NodeID: PeerStatistics] = [:]
    /// Reads of this node's clients that wait for their turn.
    package var waitingReadCount = 0
    /// Of this node and of the peers that answer.
    package var clocks: [NodeID: ClockReport] = [:]

    package var all: [NodeStatus] { [own] + others }

    /// Who leads: it says so itself, in the newest term that anybody knows. One that was overtaken and has not heard of it does not count.
    package var leader: NodeStatus? {
        let newest = all.map(\.term).max()
        return all.first { $0.isLeader && $0.term == newest }
    }

    /// The role of a node, as far as the others bear it out.
    package func role(of status: NodeStatus) -> String { status.isLeader && status.id != leader?.id ? "follower" : status.role }

    /// How many entries the node has yet to apply of what the leader knows to be decided; nil while nobody leads.
    package func lag(of status: NodeStatus) -> UInt64? { leader.map { $0.commit > status.applied ? $0.commit - status.applied : 0 } }

    /// Whether the node is as near to the leader as a new one must be to get its vote. The next write may have to wait for one that is not.
    package func hasCaughtUp(_ status: NodeStatus) -> Bool { (lag(of: status) ?? 0) <= Limits().catchUpEntriesMax }

    /// How many of the voters that answer may fall silent before no majority is left; nil when there is none already.
    package func toleratedLosses(of voters: [NodeID]) -> Int? {
        let spare = voters.count(where: isInConsensus) - (voters.count / 2 + 1)
        return spare < 0 ? nil : spare
    }

    /// The nodes that do not work, if removing `node` would leave no majority of working voters. Empty if the removal is safe.
    ///
    /// - Parameter active: The nodes that no operator has removed yet. Those without a vote count only if they work, since only then they get one.
    package func failedNodes(blockingRemovalOf node: NodeID, active: [NodeID], voters: [NodeID]) -> [NodeID] {
        let isHeardByOthers = status(of: node) == nil && others.contains { $0.heard?.contains(node.raw) == true }
        // Removing a dead node never costs a vote.
        guard isInConsensus(node) || isHeardByOthers, active.contains(node) else { return [] }
        let remaining = active.filter { $0 != node }
        let futureVoters = remaining.filter { voters.contains($0) || isWorking($0) }
        return futureVoters.count(where: isWorking) > futureVoters.count / 2 ? [] : remaining.filter { !isWorking($0) }
    }

    private func status(of node: NodeID) -> NodeStatus? { all.first { $0.id == node.raw } }

    private func isInConsensus(_ node: NodeID) -> Bool { status(of: node)?.isInConsensus == true }

    private func isWorking(_ node: NodeID) -> Bool { status(of: node)?.isWorking == true }

    /// Whether a node has fallen silent for a majority of the voters, and for everybody else who answers. One that does not tell whom it hears may
    /// hear that node.
    package func isSilent(_ node: NodeID, for voters: [NodeID]) -> Bool {
        hasMajority(of: voters) && all.allSatisfy { $0.id != node.raw && !($0.heard ?? [node.raw]).contains(node.raw) }
    }

    /// Whether more than half of the voters answer.
    package func hasMajority(of voters: [NodeID]) -> Bool { toleratedLosses(of: voters) != nil }
}

extension NodeStatus {
    fileprivate var isLeader: Bool { role == "\(Role.leader)" }
}
