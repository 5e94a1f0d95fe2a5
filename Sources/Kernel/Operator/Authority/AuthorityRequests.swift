internal import AuditRecords
internal import ClusterIdentity
internal import CommandLine
internal import Crypto
internal import Node
internal import State
internal import Telemetry

internal import struct Raft.NodeID

/// Returns the CAs that clients need beside this cluster's own.
struct CAAdditionsRequest: AdminRequest {
    struct Answer: Codable {
        var pem: String
    }

    static let path = ["caAdditions"]
    static let impact = AdminImpact.harmless
    var timeoutSeconds: Int { 10 }
    var auditFields: AuditFields? { nil }

    /// Answers from this node's state if no majority answers in time, since clients also need the CAs in an outage.
    func answer(on node: NodeContext) async throws -> Answer {
        _ = await NodeContext.withTimeout(.seconds(2)) { try await node.member.stateHandle.catchUpUnlessStalled() }
        guard let bundle = try ClientCABundle(node.store) else { throw CommandFailure.notServingYet }
        return Answer(pem: bundle.additionsPEM)
    }
}

/// One of the operator's two steps of a ``CARotation``. It is safe to repeat, and answered once the cluster has
/// recorded it.
struct RotateAuthorityRequest: AdminRequest {
    /// False for the first step.
    let finishing: Bool

    static let path = ["rotateAuthority"]
    /// The second step drops the old CA, and with it every client that trusts only that one.
    static let impact = AdminImpact.intended
    var auditFields: AuditFields? {
        AuditFields(.write, finishing ? KernelAuditAction.finishAuthorityRotation : .beginAuthorityRotation)
    }

    func answer(on node: NodeContext) async throws {
        let member = node.member
        try await member.catchUp()
        guard let command = try await finishing ? node.finishRotationCommand() : node.beginRotationCommand() else {
            return
        }
        guard try await member.proposeAndWait(command) == .done else {
            throw CommandFailure("another change of the cluster came first; run the command again")
        }
    }
}

extension NodeContext {
    /// - Returns: The command that begins the rotation, or nil if this step has already begun.
    fileprivate func beginRotationCommand() async throws -> Command? {
        let view = try await member.refreshView()
        if let progress = try member.caRotationProgress(by: view) {
            guard progress.phase.endsAutomatically else { return nil }
            throw CommandFailure(
                "the last rotation is still at its second step; watch it with: conclave operator rotate-authority --finish"
            )
        }
        // A CA that is not yet valid according to the other nodes' clocks would lock every node out.
        let now = WallClock.seconds
        if let skewedPeer = view.peerStatuses.first(where: {
            abs($0.clock / 1_000 - now) > CertificateAuthority.clockSkewSeconds
        }) {
            throw CommandFailure(
                "the clocks of this node and node \(skewedPeer.id) differ by more than five minutes; set them first")
        }
        let newCA = try ClusterAuthority.make(keyring: store.keyring, now: now, isSuccessor: true)
        return .cluster(.authority(.beginRotation(nextPEM: newCA.authorityPEM, sealedNextKey: newCA.sealedKey)))
    }

    /// - Returns: The command that ends the first phase, or nil if this step has already begun.
    fileprivate func finishRotationCommand() async throws -> Command? {
        guard let progress = try await settledProgress() else {
            throw CommandFailure(
                "no rotation of the authority is under way; begin one with: conclave operator rotate-authority")
        }
        if progress.phase.endsAutomatically { return nil }
        guard progress.isComplete else {
            throw CommandFailure(
                "the old authority stays, because dropping it now could lock out \(CARotationReport(progress).pendingDescription)"
            )
        }
        return progress.advanceCommand
    }

    /// Returns the rotation's progress. Waits up to ten seconds for responding nodes, because a node that has just
    /// started needs a moment to report that it has completed the phase.
    private func settledProgress() async throws -> CARotationProgress? {
        let deadline = ContinuousClock.now + .seconds(10)
        while true {
            let view = try await member.refreshView()
            guard let progress = try member.caRotationProgress(by: view) else { return nil }
            let isSettling =
                !progress.phase.endsAutomatically
                && view.allStatuses.contains { progress.pendingNodes.contains(NodeID($0.id)) }
            guard isSettling, ContinuousClock.now < deadline else { return progress }
            try await Task.sleep(for: .milliseconds(200))
        }
    }
}
