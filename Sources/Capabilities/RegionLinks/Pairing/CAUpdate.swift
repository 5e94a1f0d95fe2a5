internal import ByteCodec
package import Crypto
internal import Logging
package import Replicas
internal import State

/// The CA information that paired regions exchange in every greeting request and response.
struct CAUpdate: Equatable {
    /// The sender's CA bundle. Nil while the sender has paused the pairing, because it may be a restored copy whose
    /// original is still running.
    var senderCAPEM: String?
    /// The hash of the CA bundle that the sender trusts for the receiver.
    var trustedBundleDigest: Digest
}

extension Region {
    /// The region's CA certificate, or the old and the new one during a CA rotation. Empty if the PEM text contains
    /// anything else.
    package var caCertificates: [Certificate] { Self.parseCACertificates(in: caPEM) }

    private static func parseCACertificates(in pem: String) -> [Certificate] {
        guard let certificates = try? Certificate.bundle(pem: pem), certificates.count <= 2,
            certificates.allSatisfy(\.isAuthority)
        else {
            return []
        }
        return certificates
    }

    /// Whether the CA bundle `pem`, sent by the node with `certificate`, replaces the stored bundle.
    ///
    /// The certificate must be issued by the newest known CA, and the bundle must start with that CA. The newest CA can
    /// therefore add a successor or drop its predecessor, while the predecessor can neither return nor name another
    /// successor. A stale bundle from a lagging node is ignored.
    func acceptsCABundle(_ pem: String, from certificate: Certificate) -> Bool {
        guard pem != caPEM, let newestCA = caCertificates.last, certificate.isIssued(by: newestCA) else { return false }
        return Self.parseCACertificates(in: pem).first?.sha256 == newestCA.sha256
    }
}

extension LocalClusterContext {
    /// Returns nil in a copy, which must not confirm a CA in its original's place.
    func caUpdate(for region: RegionRecord) throws -> CAUpdate? {
        guard try claimsRegion(towards: region) else { return nil }
        return CAUpdate(
            senderCAPEM: try store.replicas.deliveryPermission(to: region.region.name).isAllowed
                ? store.clusterRecord()?.trustedPEM : nil,
            trustedBundleDigest: Digest(ofBundle: region.region.caPEM))
    }

    /// Applies a CA update from the region's node with `certificate`, and records whether the region trusts this
    /// cluster's current bundle.
    func applyCAUpdate(_ update: CAUpdate?, of region: Region, from certificate: Certificate) async throws {
        guard let update else { return }
        if let pem = update.senderCAPEM, region.acceptsCABundle(pem, from: certificate) {
            let command = CACommand.trustPairedCluster(
                region.name, authoritiesPEM: pem, replacing: Digest(ofBundle: region.caPEM))
            if try await proposeCACommand(authority: command) == .done {
                logger.notice("a region is rotating its certificate authority", metadata: ["region": "\(region.name)"])
            }
        }
        guard let cluster = try store.clusterRecord(), let rotation = cluster.rotation else { return }
        let trustsCurrentBundle = update.trustedBundleDigest == Digest(ofBundle: cluster.trustedPEM)
        if trustsCurrentBundle != rotation.isConfirmed(by: region) {
            _ = try await proposeCACommand(
                authority: .confirmTrust(pairedCluster: region.name, bundle: update.trustedBundleDigest))
        }
    }

    private func proposeCACommand(authority command: CACommand) async throws -> Outcome {
        try await handle.proposeAndWait(.cluster(.authority(command)))
    }
}

extension ByteWriter {
    mutating func write(caUpdate update: CAUpdate?) {
        write(optional: update) { writer, update in
            writer.write(optional: update.senderCAPEM) { $0.write($1) }
            writer.write(raw: update.trustedBundleDigest.bytes)
        }
    }
}

extension ByteReader {
    mutating func caUpdate() throws(DecodingFailure) -> CAUpdate? {
        guard try flag() else { return nil }
        return CAUpdate(senderCAPEM: try flag() ? try regionInfoText() : nil, trustedBundleDigest: try digest())
    }
}
