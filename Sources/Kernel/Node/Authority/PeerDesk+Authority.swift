internal import ClusterIdentity
internal import Crypto
internal import Logging
internal import NIOCore
internal import PeerLinks
internal import Raft
internal import State

/// Each member's part in a CA rotation: it trusts the CAs that the state lists, presents a certificate from the signing
/// CA to its peers, and updates the trust bundle and certificate that its clients see. Every step follows from the
/// state and the identity file, so a restarted node resumes where it stopped.
extension PeerDesk {
    struct CARotationState {
        /// The log index at which the CA rotation phase began, once this node has done its part of that phase.
        var completedPhaseIndex: UInt64?
        var isUpdatingClients = false
    }

    /// The cluster record during a rotation. Nil while a crash could still revert the state to the previous phase, and
    /// on a new node that replays rotations from before it joined. In both cases the node would return to CAs that the
    /// other nodes have dropped.
    private var recordDuringCARotation: ClusterRecord? {
        guard (try? store.node(node.id)) != nil, let record = try? store.clusterRecord(), let rotation = record.rotation
        else { return nil }
        return rotation.phaseStartIndex <= node.applier.removableIndex ? record : nil
    }

    /// Whether the certificate was issued by a CA that is no longer the signer.
    func isSuperseded(_ certificate: Certificate) -> Bool {
        guard let record = recordDuringCARotation, let signer = try? Certificate(pem: record.authorityPEM) else {
            return false
        }
        return !certificate.isIssued(by: signer)
    }

    /// Advances this node's part of the rotation. Called once a second. Replacing the certificate is left to
    /// ``renewIfDue()``.
    func advanceCARotation() {
        guard !isRenewing, let record = recordDuringCARotation, let rotation = record.rotation,
            rotation.phaseStartIndex != authority.completedPhaseIndex
        else { return }
        guard identity.authorityPEM == record.trustedPEM else {
            return setTrustedCAs(record.trustedPEM, closingLinks: rotation.phase == .dropping)
        }
        if let pendingCertificate = renewal.flatMap({ try? Certificate(pem: $0.identity.certificatePEM) }),
            isSuperseded(pendingCertificate)
        {
            renewal = nil
        }
        if let certificate, !isSuperseded(certificate) { updateClients(record, phaseIndex: rotation.phaseStartIndex) }
    }

    private func setTrustedCAs(_ caPEM: String, closingLinks: Bool) {
        var newIdentity = identity
        newIdentity.authorityPEM = caPEM
        adopt(newIdentity) { [self] in
            if closingLinks { transport.closeConnections() }
            logger.notice(
                closingLinks
                    ? "this node no longer trusts the old authority" : "this node trusts the old and the new authority")
        }
    }

    private func updateClients(_ record: ClusterRecord, phaseIndex: UInt64) {
        guard !authority.isUpdatingClients else { return }
        authority.isUpdatingClients = true
        let update = configuration.updateClientTrust
        let task = PeriodicTask("do its part of the rotation of the authority", store, logger)
        node.eventLoop.makeFutureWithTask { try await update(record) }.assumeIsolated().whenComplete { [self] result in
            authority.isUpdatingClients = false
            do {
                if try result.get() { authority.completedPhaseIndex = phaseIndex }
                task.recordSuccess()
            } catch {
                task.recordFailure(error)
            }
        }
    }
}
