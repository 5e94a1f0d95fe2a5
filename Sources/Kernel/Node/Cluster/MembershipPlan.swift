internal import Raft
internal import State

/// What the leader asks of the core next, so that Raft's membership becomes what the registry of nodes says: every active node votes, and no
/// removed one belongs. Last comes the level of features, which rises when every program knows it.
///
/// One step at a time, each decided anew from the two, so that a leader that is lost in the middle leaves nothing half done: the next one
/// goes on. An operator's `add`, `remove` and `replace` are changes of the registry.
enum MembershipPlan {
    /// - Parameters:
    ///   - membership: The newest committed one.
    ///   - silent: The nodes that do not answer, or complete no reads. They leave first, since that may give the majority for the other removals.
    ///   - insistsOnReplacement: Wait with the removal of a voter until a learner can take its place in the same change.
    ///   - level: See ``level(_:known:isHeld:)``.
    /// - Returns: Nil when there is nothing to do.
    static func next(
        _ membership: Membership, _ nodes: [NodeRecord], silent: Set<NodeID> = [], insistsOnReplacement: Bool = true,
        level: FeatureLevel = .v0_1
    ) -> MembershipChange? {
        guard !membership.isJoint else { return nil }
        // The registry keeps removed nodes. If it lacks a member, this node's state is behind its log.
        guard Set(nodes.map(\.id)).isSuperset(of: membership.members) else { return nil }
        let active = nodes.filter { $0.state == .active }.map(\.id)
        let newcomers = active.filter { !membership.contains($0) }
        if !newcomers.isEmpty { return .with { $0.addLearners = newcomers } }
        let removed = membership.members.filter { !active.contains($0) }
        let learners = membership.learners.filter(active.contains)
        let learner = learners.first { !silent.contains($0) } ?? learners.first
        // The core checks the new majority too, but a new leader takes every node for reachable during its first election timeout.
        func hasAnsweringMajority(_ voters: [NodeID], without old: NodeID) -> Bool {
            let remaining = voters.filter { $0 != old }
            return remaining.count { !silent.contains($0) } > remaining.count / 2
        }
        let removedVoters = removed.filter(membership.isVoter)
        if let old = removedVoters.first(where: silent.contains) ?? removedVoters.first {
            // One joint change: the new node votes in the place of the old one.
            if let new = learner, insistsOnReplacement, hasAnsweringMajority(membership.voters + [new], without: old) { return .replace(old, by: new) }
            if hasAnsweringMajority(membership.voters, without: old) { return .remove(old) }
        }
        if let old = removed.first(where: { !membership.isVoter($0) }) { return .remove(old) }
        if let new = learner { return .promote(new) }
        if membership.featureLevel < level.rawValue { return .raiseFeatureLevel(to: level.rawValue) }
        return nil
    }

    /// The level that the cluster should come to: the highest that every member's program knows.
    ///
    /// - Parameters:
    ///   - known: What the members have said within the last seconds. One that is silent may come back with the release before, so the level stays
    ///     as it is until it answers.
    ///   - isHeld: The operator wants it to stay.
    static func level(_ membership: Membership, known: [NodeID: FeatureLevel], isHeld: Bool) -> FeatureLevel {
        let current = FeatureLevel(rawValue: membership.featureLevel)
        guard !isHeld, let common = membership.members.map({ known[$0] ?? current }).min() else { return current }
        return max(current, common)
    }
}
