internal import Raft
internal import State

/// Chooses the leader's next proposal in a key rotation.
///
/// Each step is derived afresh from the state and the members' reports, so a new leader resumes where the previous one
/// stopped.
enum RekeyPlan {
    /// - Parameter localKeyTerm: The newest key term for which the leader has keys.
    /// - Parameter pendingNodes: The members that have not reported completing the current phase.
    /// - Parameter nextNodeID: The next node ID of the registry from which the members were taken.
    /// - Returns: The next command, or nil if the leader can only wait.
    static func nextCommand(_ rekeying: Rekeying, localKeyTerm: UInt32, pendingNodes: [NodeID], nextNodeID: NodeID)
        -> RekeyCommand?
    {
        guard rekeying.phase != .idle, rekeying.undecryptableRow == nil else { return nil }
        // Keys that this leader does not have may have been lost with the leader that created them. Nothing is
        // encrypted under them yet, so reserve a new term.
        if rekeying.phase == .asked || rekeying.phase == .spreading && localKeyTerm != rekeying.newestTerm {
            return .reserveKeyTerm(term: max(rekeying.newestTerm, localKeyTerm) + 1)
        }
        if let cursor = rekeying.sweepCursor { return .sweep(cursor.table) }
        return pendingNodes.isEmpty ? .advancePhase(from: rekeying.phaseStartIndex, nextNode: nextNodeID) : nil
    }

    /// Returns the members that have not reported completing the phase. This includes unreachable members, which may
    /// come back and need the old keys.
    ///
    /// - Parameter completedPhaseIndexes: For each node, the log index at which the last phase that it completed began.
    static func pendingNodes(in rekeying: Rekeying, members: [NodeID], completedPhaseIndexes: [NodeID: UInt64])
        -> [NodeID]
    {
        guard rekeying.phase != .idle, rekeying.phase != .asked else { return [] }
        return Set(members).filter { completedPhaseIndexes[$0] != rekeying.phaseStartIndex }.sorted()
    }
}
