internal import Keyring
package import Logging
package import Raft
package import State

/// The leader's part in ``Rekeying``: proposes the commands that ``RekeyPlan`` chooses, and generates the keys.
package struct Rekeyer: LeaderTask {
    /// The pause between two sweep steps in one table. It leaves most of the time to clients, and allows about 2,000
    /// secrets a second.
    private static let sweepInterval = Duration.milliseconds(80)
    private static let pollInterval = Duration.milliseconds(100)
    private static let idleInterval = Duration.milliseconds(500)

    private let member: ClusterMember
    private let logger: Logger

    package init(_ member: ClusterMember, logger: Logger) {
        self.member = member
        self.logger = logger
    }

    package func run(with handle: StateHandle) async {
        await PeriodicTask("lead the key rotation", handle, logger).run { try await runStep(with: handle) }
    }

    /// - Returns: How long to sleep before the next step.
    private func runStep(with handle: StateHandle) async throws -> Duration {
        let store = member.store
        let visibleIndex = member.node.applier.visibleIndex
        let rekeying = try store.rekeying()
        guard rekeying.phase != .idle, let registry = try store.clusterRegistry() else {
            await member.node.applier.waitForCommit(beyond: visibleIndex)
            return Self.idleInterval
        }
        // The sweep does not wait for other nodes, so it needs no statuses.
        let statuses = rekeying.sweepCursor == nil ? try await member.refreshView().allStatuses : []
        let pendingNodes = member.nodesPendingRekey(in: rekeying, of: registry, by: statuses)
        guard
            let command = RekeyPlan.nextCommand(
                rekeying, localKeyTerm: store.keyring.terms.upperBound, pendingNodes: pendingNodes,
                nextNodeID: registry.cluster.nextNodeID)
        else { return Self.pollInterval }
        try await propose(command, with: handle).throwIfRefused()
        if case .reserveKeyTerm(let term) = command { try await member.makeKeys(term: term) }
        let updatedRekeying = try store.rekeying()
        if updatedRekeying.phaseStartIndex != rekeying.phaseStartIndex {
            logger.notice(
                "key rotation",
                metadata: ["phase": "\(updatedRekeying.phase)", "key_term": "\(updatedRekeying.newestTerm)"])
        }
        if updatedRekeying.undecryptableRow != nil {
            logger.error("the key rotation is stuck at data that cannot be decrypted; see 'conclave cluster status'")
        }
        return updatedRekeying.sweepCursor != nil && updatedRekeying.sweepCursor?.table == rekeying.sweepCursor?.table
            ? Self.sweepInterval : .zero
    }

    private func propose(_ command: RekeyCommand, with handle: StateHandle) async throws -> Outcome {
        let outcome = try await handle.propose(.rekey(command))
        await handle.waitUntilVisibleOrStalled()
        return outcome
    }
}

extension ClusterMember {
    /// Returns the nodes that have not completed the phase, among all that receive the log or are about to.
    package func nodesPendingRekey(in rekeying: Rekeying, of registry: ClusterRegistry, by statuses: [NodeStatus])
        -> [NodeID]
    {
        let members =
            registry.nodes.filter { $0.state == .active }.map(\.id) + node.board.facts.membership.membership.members
        let completedPhaseIndexes = Dictionary(statuses.map { (NodeID($0.id), $0.rekeyedThrough ?? 0) }) { first, _ in
            first
        }
        return RekeyPlan.pendingNodes(in: rekeying, members: members, completedPhaseIndexes: completedPhaseIndexes)
    }
}
