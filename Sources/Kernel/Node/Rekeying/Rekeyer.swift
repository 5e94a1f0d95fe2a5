internal import Keyring
package import Logging
package import Raft
package import State

/// The leader's part in ``Rekeying``: proposes the commands that ``RekeyPlan`` chooses, and generates the keys.
package struct Rekeyer: LeaderTask {
    /// The pause between two sweep steps in one table. It leaves most of the time to clients, and allows about 2,000
    /// secrets a second.
    private static let sweepPause = Duration.milliseconds(80)
    private static let waitingPause = Duration.milliseconds(100)
    private static let idlePause = Duration.milliseconds(500)
    private static let failurePause = Duration.seconds(2)

    private let member: ClusterMember
    private let logger: Logger

    package init(_ member: ClusterMember, logger: Logger) {
        self.member = member
        self.logger = logger
    }

    package func run(with handle: StateHandle) async {
        while !Task.isCancelled {
            do {
                await handle.sleep(try await runStep(with: handle))
            } catch {
                if !Task.isCancelled {
                    logger.warning("a step of the key rotation failed; retrying", metadata: ["error": "\(error)"])
                }
                await handle.sleep(Self.failurePause)
            }
        }
    }

    /// - Returns: How long to sleep before the next step.
    private func runStep(with handle: StateHandle) async throws -> Duration {
        let store = member.store
        let state = try store.rekeying()
        guard state.phase != .idle, let registry = try store.clusterRegistry() else { return Self.idlePause }
        // The sweep does not wait for other nodes, so it needs no statuses.
        let statuses = state.sweep == nil ? try await member.refreshView().all : []
        let awaited = member.nodesPendingRekey(in: state, of: registry, by: statuses)
        guard
            let command = RekeyPlan.next(
                state, ownTerm: store.keyring.terms.upperBound, pendingNodes: awaited,
                nextNode: registry.cluster.nextNodeID),
            try await propose(command, with: handle) == .done
        else { return Self.waitingPause }
        if case .reserve(let term) = command { try await member.makeKeys(term: term) }
        let next = try store.rekeying()
        if next.since != state.since {
            logger.notice("key rotation", metadata: ["phase": "\(next.phase)", "key_term": "\(next.newestTerm)"])
        }
        if next.obstacle != nil {
            logger.error("the key rotation is stuck at data that cannot be decrypted; see 'conclave cluster status'")
        }
        return next.sweep != nil && next.sweep?.table == state.sweep?.table ? Self.sweepPause : .zero
    }

    private func propose(_ command: RekeyCommand, with handle: StateHandle) async throws -> Outcome {
        let outcome = try await handle.propose(.rekey(command))
        await handle.waitUntilVisibleOrStalled()
        return outcome
    }
}

extension ClusterMember {
    /// Returns the nodes that have not completed the phase, among all that receive the log or are about to.
    package func nodesPendingRekey(in state: Rekeying, of registry: ClusterRegistry, by statuses: [NodeStatus])
        -> [NodeID]
    {
        let members =
            registry.nodes.filter { $0.state == .active }.map(\.id) + node.board.facts.membership.membership.members
        let through = Dictionary(statuses.map { (NodeID($0.id), $0.rekeyedThrough ?? 0) }) { first, _ in first }
        return RekeyPlan.pendingNodes(in: state, members: members, through: through)
    }
}
