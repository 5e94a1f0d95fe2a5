package import Logging
package import Raft
package import State

/// The leader's part in a ``CARotation``. After the operator ends the first phase, this task ends each later phase once
/// all nodes and paired clusters have completed it.
package struct CARotator: LeaderTask {
    private static let pollInterval = Duration.milliseconds(500)

    private let member: ClusterMember
    private let logger: Logger

    package init(_ member: ClusterMember, logger: Logger) {
        self.member = member
        self.logger = logger
    }

    package func run(with handle: StateHandle) async {
        await PeriodicTask("lead the rotation of the authority", handle, logger).run(every: Self.pollInterval) {
            try await advanceIfComplete(with: handle)
        }
    }

    private func advanceIfComplete(with handle: StateHandle) async throws {
        let visibleIndex = member.node.applier.visibleIndex
        guard try member.store.clusterRecord()?.rotation?.phase.endsAutomatically == true else {
            return await member.node.applier.waitForCommit(beyond: visibleIndex)
        }
        guard let progress = try member.caRotationProgress(by: try await member.refreshView()),
            progress.phase.endsAutomatically,
            progress.isComplete
        else { return }
        // A rejected proposal was based on outdated state. The next iteration reads the state again.
        try await handle.propose(progress.advanceCommand).throwIfRefused()
    }
}

extension CARotation.Phase {
    /// False for the phase that the operator must end.
    package var endsAutomatically: Bool { if case .trusting = self { false } else { true } }
}

/// The current phase of a ``CARotation``, and the nodes and clusters that have not completed it.
package struct CARotationProgress: Sendable {
    package let phase: CARotation.Phase
    /// Includes unreachable nodes, which may come back and would otherwise be locked out.
    package let pendingNodes: [NodeID]
    package let pendingClusters: [PairedCluster]
    /// The command that ends the phase.
    package let advanceCommand: State.Command

    package var isComplete: Bool { pendingNodes.isEmpty && pendingClusters.isEmpty }
}

extension ClusterMember {
    /// Returns the progress of the current phase, or nil if no CA rotation is in progress.
    package func caRotationProgress(by view: ClusterView) throws -> CARotationProgress? {
        guard let registry = try store.clusterRegistry(), let rotation = registry.cluster.rotation else { return nil }
        let members =
            registry.nodes.filter { $0.state == .active }.map(\.id) + node.board.facts.membership.membership.members
        let completedNodes = view.allStatuses.filter { $0.authorityThrough == rotation.phaseStartIndex }.map {
            NodeID($0.id)
        }
        return CARotationProgress(
            phase: rotation.phase, pendingNodes: Set(members).subtracting(completedNodes).sorted(),
            pendingClusters: try store.pairedClusters().filter { !rotation.isConfirmed(by: $0) },
            advanceCommand: .cluster(
                .authority(.advancePhase(from: rotation.phaseStartIndex, nextNode: registry.cluster.nextNodeID))))
    }
}
