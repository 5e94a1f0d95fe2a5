internal import ClusterIdentity
internal import CommandLine
internal import Crypto
internal import Node
internal import State
internal import Telemetry

internal import struct Raft.NodeID

/// The operator's two steps of an ``AuthorityRotation``. Each request is safe to repeat.
extension ClusterHandler {
    func rotateAuthority(finishing: Bool) async throws -> Answer {
        guard member.node.board.featureLevel >= .v0_9 else {
            throw CommandFailure(
                description:
                    "the authority can be rotated once every node runs release \(FeatureLevel.v0_9.release ?? "") "
                    + "and the upgrade is not held; see 'conclave cluster upgrade'")
        }
        try await member.catchUp()
        guard let command = try await finishing ? secondStep() : firstStep() else { return Answer() }
        guard try await member.change(command) == .done else {
            throw CommandFailure(description: "another change of the cluster came first; run the command again")
        }
        return Answer()
    }

    /// - Returns: The command that begins the rotation, or nil if this step has already begun.
    private func firstStep() async throws -> Command? {
        let view = try await member.refreshView()
        if let step = try member.authorityStep(by: view) {
            guard step.phase.endsAutomatically else { return nil }
            throw CommandFailure(
                description:
                    "the last rotation is still at its second step; watch it with: conclave operator rotate-authority --finish"
            )
        }
        // A CA that is not yet valid according to the other nodes' clocks would lock every node out.
        let now = WallClock.seconds
        if let other = view.others.first(where: {
            abs(($0.clock.map { $0 / 1_000 } ?? now) - now) > CertificateAuthority.clockSkewSeconds
        }) {
            throw CommandFailure(
                description:
                    "the clocks of this node and node \(other.id) differ by more than five minutes; set them first")
        }
        let next = try ClusterAuthority.make(keyring: node.store.keyring, now: now, isSuccessor: true)
        return .cluster(.authority(.begin(nextPEM: next.authorityPEM, sealedNextKey: next.sealedKey)))
    }

    /// - Returns: The command that ends the first phase, or nil if this step has already begun.
    private func secondStep() async throws -> Command? {
        guard let step = try await settledStep() else {
            throw CommandFailure(
                description:
                    "no rotation of the authority is under way; begin one with: conclave operator rotate-authority")
        }
        if step.phase.endsAutomatically { return nil }
        guard step.isComplete else {
            throw CommandFailure(
                description:
                    "the old authority stays, because dropping it now could lock out \(AuthorityReport(step).pendingDescription)"
            )
        }
        return step.advance
    }

    /// Returns the rotation's progress. Waits up to ten seconds for responding nodes, because a node that has just
    /// started needs a moment to report that it has completed the phase.
    private func settledStep() async throws -> AuthorityStep? {
        let deadline = ContinuousClock.now + .seconds(10)
        while true {
            let view = try await member.refreshView()
            guard let step = try member.authorityStep(by: view) else { return nil }
            let isSettling =
                !step.phase.endsAutomatically && view.all.contains { step.pendingNodes.contains(NodeID($0.id)) }
            guard isSettling, ContinuousClock.now < deadline else { return step }
            try await Task.sleep(for: .milliseconds(200))
        }
    }
}
