internal import ByteCodec
internal import Crypto
internal import Logging
internal import State

/// The CA information that paired regions exchange in every greeting request and response. Since `FeatureLevel.v0_9`.
struct AuthorityUpdate: Equatable {
    /// The sender's CA bundle. Nil while the sender has paused the pairing, because it may be a restored copy whose
    /// original is still running.
    var ownPEM: String?
    /// The hash of the CA bundle that the sender trusts for the receiver.
    var trusted: Digest
}

extension Region {
    /// The region's CA certificate, or the old and the new one during a CA rotation. Empty if the PEM text contains
    /// anything else.
    var authorities: [Certificate] { Self.authorities(in: authorityPEM) }

    private static func authorities(in pem: String) -> [Certificate] {
        guard let all = try? Certificate.bundle(pem: pem), all.count <= 2, all.allSatisfy(\.isAuthority) else {
            return []
        }
        return all
    }

    /// Whether the CA bundle `pem`, sent by the node with `certificate`, replaces the stored bundle.
    ///
    /// The certificate must be issued by the newest known CA, and the bundle must start with that CA. The newest CA can
    /// therefore add a successor or drop its predecessor, while the predecessor can neither return nor name another
    /// successor. A stale bundle from a lagging node is ignored.
    func accepts(_ pem: String, from certificate: Certificate) -> Bool {
        guard pem != authorityPEM, let newest = authorities.last, certificate.isIssued(by: newest) else { return false }
        return Self.authorities(in: pem).first?.sha256 == newest.sha256
    }
}

extension LocalClusterContext {
    func authorityUpdate(for region: RegionRecord) throws -> AuthorityUpdate {
        AuthorityUpdate(
            ownPEM: region.isPaused ? nil : try store.clusterRecord()?.trustedPEM,
            trusted: Digest(ofBundle: region.region.authorityPEM))
    }

    /// Applies a CA update from the region's node with `certificate`, and records whether the region trusts this
    /// cluster's current bundle.
    func updateAuthorities(_ update: AuthorityUpdate?, of region: Region, from certificate: Certificate) async throws {
        guard let update, try store.level() >= .v0_9 else { return }
        if let pem = update.ownPEM, region.accepts(pem, from: certificate) {
            let command = AuthorityCommand.trustPairedCluster(
                region.name, authoritiesPEM: pem, replacing: Digest(ofBundle: region.authorityPEM))
            if try await change(authority: command) == .done {
                logger.notice("a region is rotating its certificate authority", metadata: ["region": "\(region.name)"])
            }
        }
        guard let cluster = try store.clusterRecord(), let rotation = cluster.rotation else { return }
        let isCurrent = update.trusted == Digest(ofBundle: cluster.trustedPEM)
        if isCurrent != rotation.isConfirmed(by: region) {
            _ = try await change(authority: .confirm(pairedCluster: region.name, bundle: update.trusted))
        }
    }

    private func change(authority command: AuthorityCommand) async throws -> Outcome {
        try await handle.proposeAndWait(.cluster(.authority(command)))
    }
}

extension ByteWriter {
    /// - Parameter level: The sender's feature level.
    mutating func write(_ news: AuthorityUpdate?, at level: FeatureLevel) {
        guard level >= .v0_9 else { return }
        write(optional: news) { writer, news in
            writer.write(optional: news.ownPEM) { $0.write($1) }
            writer.write(raw: news.trusted.bytes)
        }
    }
}

extension ByteReader {
    /// - Parameter level: The sender's feature level.
    mutating func authorityUpdate(at level: FeatureLevel) throws(DecodingFailure) -> AuthorityUpdate? {
        guard level >= .v0_9, try flag() else { return nil }
        return AuthorityUpdate(ownPEM: try flag() ? try regionInfoText() : nil, trusted: try digest())
    }
}
