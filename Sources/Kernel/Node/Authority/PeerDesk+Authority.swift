internal import ClusterIdentity
internal import Crypto
internal import Logging
internal import NIOCore
internal import PeerLinks
internal import Raft
internal import State

/// Each member's part in an ``AuthorityRotation``: it trusts the CAs that the state lists, presents a certificate from
/// the signing CA, and does the same toward its clients. Every step follows from the state and the identity file, so a
/// restarted node resumes where it stopped.
extension PeerDesk {
    struct AuthorityProgress {
        /// The log index at which the CA rotation phase began, once this node has done its part of that phase.
        var completedPhaseIndex: UInt64?
        var isUpdatingClients = false
    }

    /// The cluster record during a rotation. Nil while a crash could still revert the state to the previous phase, and
    /// on a new node that replays rotations from before it joined. In both cases the node would return to CAs that the
    /// other nodes have dropped.
    private var rotatingCluster: ClusterRecord? {
        guard (try? store.node(node.id)) != nil, let record = try? store.clusterRecord(), let rotation = record.rotation
        else { return nil }
        return rotation.since <= node.applier.removableIndex ? record : nil
    }

    /// Whether the certificate was issued by a CA that is no longer the signer.
    func isSuperseded(_ certificate: Certificate) -> Bool {
        guard let record = rotatingCluster, let signer = try? Certificate(pem: record.authorityPEM) else {
            return false
        }
        return !certificate.isIssued(by: signer)
    }

    /// Advances this node's part of the rotation. Called once a second. Replacing the certificate is left to
    /// ``renewIfDue()``.
    func advanceAuthorityRotation() {
        guard !isRenewing, let record = rotatingCluster, let rotation = record.rotation,
            rotation.since != authority.completedPhaseIndex
        else { return }
        guard identity.authorityPEM == record.trustedPEM else {
            return trust(record.trustedPEM, closingLinks: rotation.phase == .dropping)
        }
        if let waiting = renewal.flatMap({ try? Certificate(pem: $0.identity.certificatePEM) }), isSuperseded(waiting) {
            renewal = nil
        }
        if let certificate, !isSuperseded(certificate) { updateClients(record, since: rotation.since) }
    }

    private func trust(_ authoritiesPEM: String, closingLinks: Bool) {
        var next = identity
        next.authorityPEM = authoritiesPEM
        adopt(next) { [self] in
            if closingLinks { transport.closeConnections() }
            logger.notice(
                closingLinks
                    ? "this node no longer trusts the old authority" : "this node trusts the old and the new authority")
        }
    }

    private func updateClients(_ record: ClusterRecord, since: UInt64) {
        guard !authority.isUpdatingClients else { return }
        authority.isUpdatingClients = true
        let update = configuration.updateClients
        node.eventLoop.makeFutureWithTask { try await update(record) }.assumeIsolated().whenComplete { [self] result in
            authority.isUpdatingClients = false
            do {
                if try result.get() { authority.completedPhaseIndex = since }
            } catch {
                logger.warning(
                    "this node cannot do its part of the authority rotation; retrying", metadata: ["error": "\(error)"])
            }
        }
    }
}
