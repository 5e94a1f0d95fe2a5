internal import Raft
internal import State

/// Chooses the leader's next proposal in a key rotation.
///
/// Each step is derived afresh from the state and the members' reports, so a new leader resumes where the previous one
/// stopped.
enum RekeyPlan {
    /// - Parameters:
    ///   - ownTerm: The newest key term for which the leader has keys.
    ///   - pendingNodes: See ``pendingNodes(in:members:through:)``.
    ///   - nextNode: The next node ID of the registry from which the members were taken.
    /// - Returns: The next command, or nil if the leader can only wait.
    static func next(_ state: Rekeying, ownTerm: UInt32, pendingNodes: [NodeID], nextNode: NodeID) -> RekeyCommand? {
        guard state.phase != .idle, state.obstacle == nil else { return nil }
        // Keys that this leader does not have may have been lost with the leader that created them. Nothing is
        // encrypted under them yet, so reserve a new term.
        if state.phase == .asked || state.phase == .spreading && ownTerm != state.newestTerm {
            return .reserve(term: max(state.newestTerm, ownTerm) + 1)
        }
        if let cursor = state.sweep { return .sweep(cursor.table) }
        return pendingNodes.isEmpty ? .advance(from: state.since, nextNode: nextNode) : nil
    }

    /// Returns the members that have not reported completing the phase. This includes unreachable members, which may
    /// come back and need the old keys.
    ///
    /// - Parameter through: See ``NodeStatus/rekeyedThrough``.
    static func pendingNodes(in state: Rekeying, members: [NodeID], through: [NodeID: UInt64]) -> [NodeID] {
        guard state.phase != .idle, state.phase != .asked else { return [] }
        return Set(members).filter { through[$0] != state.since }.sorted()
    }
}
