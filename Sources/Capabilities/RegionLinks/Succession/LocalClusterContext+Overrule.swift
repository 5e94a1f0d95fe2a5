internal import CommandLine
internal import Raft
internal import State

extension LocalClusterContext {
    /// Longer than the pause between two notices of a recovered cluster.
    private static let recoveredClusterSilence = Duration.seconds(7)
    /// A node's links store the overruling at their next beat.
    private static let overruleTimeout = Duration.seconds(5)

    /// Whether this cluster refuses clients because `conclave cluster recover` gave up its nodes.
    package func isGivenUp() throws -> Bool {
        let timeline = try store.timeline()
        return store.recoveryContact.facts.survivor != nil || timeline.role == .superseded && timeline.rejectedBy == nil
    }

    /// Records the operator's word that the recovery which gave this node up was a mistake (regions.md R34). Does
    /// nothing on any other node.
    ///
    /// - Throws: ``CommandFailure`` without that word, and while the recovered cluster claims this one's place.
    func overruleRecovery(isConfirmed: Bool) async throws {
        guard try isGivenUp() else { return }
        guard isConfirmed else {
            throw CommandFailure(
                "this cluster stays superseded, because 'conclave cluster recover' has replaced it; if that was a "
                    + "mistake, run 'conclave operator resume', which says what is lost")
        }
        let contact = store.recoveryContact
        guard let survivor = contact.facts.survivor else { return }
        if let claimedAt = contact.facts.claimedAt {
            while contact.facts.claimedAt == claimedAt, .now < claimedAt + Self.recoveredClusterSilence {
                try await Task.sleep(for: Outbox.pollInterval)
            }
            guard contact.facts.claimedAt == claimedAt else {
                throw CommandFailure(
                    "this cluster stays superseded, because the cluster that was recovered from node \(survivor) still "
                        + "answers; if that recovery was a mistake, stop all its nodes, and repeat this command")
            }
        }
        contact.update { $0.isOverruleRequested = true }
        let deadline = ContinuousClock.now + Self.overruleTimeout
        while contact.facts.isOverruleRequested {
            guard .now < deadline else { throw CommandFailure("the node is busy; repeat this command") }
            try await Task.sleep(for: Outbox.pollInterval)
        }
    }
}
