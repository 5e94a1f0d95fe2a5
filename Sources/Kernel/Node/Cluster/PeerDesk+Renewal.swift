internal import ClusterIdentity
internal import Crypto
internal import Logging
internal import NIOCore
internal import PeerLinks
internal import Raft
internal import State
internal import Telemetry

/// Node certificates renew by themselves: the new key is published in the registry, and used when all others can look it up there. If that takes too
/// long, because a node is away or all were switched off, the node extends the certificate of its old key, which all others know.
extension PeerDesk {
    /// A certificate whose key is published, and that is not used yet.
    struct Renewal {
        var identity: NodeIdentity
        /// A log entry at or behind the one that published the key.
        var published: UInt64
        var secondsWaited = 0
    }

    /// Nodes that are well know a new key after a second or two; others are worth a line in the log.
    private static let patienceSeconds = 3

    /// Once a second.
    func renewIfDue() {
        advanceCARotation()
        guard !isRenewing, let certificate, CertificateRenewal.isDue(certificate, now: WallClock.seconds) || isSuperseded(certificate) else { return }
        guard let renewal else { return publishNextKey(after: certificate) }
        let unaware = activeNodes(before: renewal.published)
        if unaware.isEmpty { return use(renewal.identity) }
        self.renewal?.secondsWaited += 1
        if renewal.secondsWaited == Self.patienceSeconds {
            logger.notice("this node's new certificate is ready; it is used when these nodes have heard of it", metadata: ["nodes": "\(unaware)"])
        }
    }

    /// What this node shows to others.
    var shownIdentity: NodeIdentity {
        var shown = identity
        if let extendedCertificate { shown.certificatePEM = extendedCertificate.pem }
        return shown
    }

    /// Called at the start, and once a second. It does not wait for a confirmed clock, since the links that confirm it need the certificate.
    /// A wrong clock does no harm: the extension covers the whole time of the stored certificate, and lives only in memory.
    func extendCertificateIfDue() {
        let now = WallClock.seconds
        guard let certificate, node.clock.verdict != .wrong else { return }
        do {
            guard CertificateRenewal.isUrgent(certificate, now: now) else {
                // The clock was corrected.
                if extendedCertificate != nil { try show(extension: nil) }
                return
            }
            let shown = extendedCertificate ?? certificate
            guard CertificateRenewal.isUrgent(shown, now: now), let record = try store.clusterRecord() else { return }
            let extended = try ClusterAuthority(record, keyring: store.keyring).extendedCertificate(of: identity, now: now)
            try show(extension: extended)
            logger.notice("the node certificate is extended until every member has heard of a new key")
        } catch {
            guard "\(error)" != extensionFailure else { return }
            extensionFailure = "\(error)"
            logger.error("the node certificate cannot be extended; retrying", metadata: ["error": "\(error)"])
        }
    }

    private func show(extension certificate: Certificate?) throws {
        extendedCertificate = certificate
        extensionFailure = nil
        try transport.update(credential: shownIdentity.credential, authoritiesPEM: identity.authorityPEM)
    }

    private func publishNextKey(after certificate: Certificate) {
        let (node, store, identity) = (node, store, identity)
        renewalStep({
            let key = try PrivateKey.generateP256()
            let service = RenewalService(store: store, now: { node.clock.now }) { try await node.handle.proposeAndWait($0) }
            let request = RenewalRequest(certificateRequest: try CertificateRequest.make(for: key))
            switch await service.renew(request, node: identity.node, shownKey: certificate.publicKeySHA256) {
            case .refused(let refusal): throw refusal
            case .granted(let certificatePEM, let authorityPEM):
                return NodeIdentity(
                    clusterID: identity.clusterID, node: identity.node, certificatePEM: certificatePEM, authorityPEM: authorityPEM,
                    privateKeyPEM: try key.pem())
            }
        }) { [self] in renewal = Renewal(identity: $0, published: node.applier.appliedIndex) }
    }

    private func use(_ renewed: NodeIdentity) {
        var next = renewed
        // The authorities may have changed while the certificate waited.
        next.authorityPEM = identity.authorityPEM
        adopt(next) { [self] in
            renewal = nil
            logger.notice("the node certificate is renewed")
        }
    }

    /// Writes the identity to its file, and gives it to the connections that begin from then on.
    func adopt(_ next: NodeIdentity, then: @escaping () -> Void) {
        let (store, path) = (store, identityFile)
        renewalStep({
            try next.write(to: path, keyring: store.keyring)
            return next
        }) { [self] in
            try transport.update(credential: $0.credential, authoritiesPEM: $0.authorityPEM)
            identity = $0
            extendedCertificate = nil
            extendCertificateIfDue()
            then()
        }
    }

    /// One step at a time, away from the event loop; one that fails is tried again a second later.
    private func renewalStep(_ work: @escaping @Sendable () async throws -> NodeIdentity, then: @escaping (NodeIdentity) throws -> Void) {
        isRenewing = true
        let task = PeriodicTask("renew its certificate for other nodes", store, logger)
        let promise = node.eventLoop.makePromise(of: NodeIdentity.self)
        promise.completeWithTask(work)
        promise.futureResult.assumeIsolated().whenComplete { [self] result in
            isRenewing = false
            do {
                try then(result.get())
                task.recordSuccess()
            } catch {
                task.recordFailure(error)
            }
        }
    }

    /// Active nodes that do not answer, or have not applied that log entry. They do not know a key that it publishes, and would refuse whoever shows it.
    private func activeNodes(before index: UInt64) -> [NodeID] {
        let aware = Set(freshStatuses().filter { $0.applied >= index }.map(\.id))
        return nodes.filter { $0.state == .active && $0.id != node.id && !aware.contains($0.id.raw) }.map(\.id)
    }
}
