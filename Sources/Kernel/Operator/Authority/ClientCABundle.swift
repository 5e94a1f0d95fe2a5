internal import ClusterIdentity
internal import Crypto
internal import Keyring
package import State
internal import Synchronization
internal import Telemetry

/// The CAs that `conclave cluster authority`, `conclave login` and the chart hand out (crypto.md section 7.3).
package struct ClientCABundle {
    /// Keeps a renewed bundle's bytes stable, since each signature differs, and spares anonymous requests the signing.
    private static let lastRenewal = Mutex<(source: String, pem: String, at: Int64)?>(nil)
    private static let renewalReuseSeconds: Int64 = 365 * 86_400

    /// Starts the comment line before another region's CAs. Joining pods read it, so it must not change.
    private static let regionMarker = "# Paired region "

    package let pem: String
    /// The end of ``pem``, which `tls/ca.pem` lacks.
    let additionsPEM: String

    /// Returns nil before the node has the cluster's state.
    package init?(_ store: StateStore) throws {
        guard let record = try store.clusterRecord() else { return nil }
        let now = WallClock.seconds
        let isValid = try Certificate(pem: record.authorityPEM).isValid(at: now)
        let partners = try store.schema.pairedClusters?.failoverCAs(in: store) ?? []
        let partnersPEM = try partners.map { region, pem in
            try "\(Self.regionMarker)\(region)\n" + Certificate.bundle(pem: pem).map(\.pem).joined()
        }.joined()
        // Fingerprints and joining pods pin the original certificate, so it follows its renewal.
        additionsPEM = (isValid ? "" : record.authorityPEM) + partnersPEM
        pem = try (isValid ? record.trustedPEM : Self.renewedPEM(of: record, in: store, now: now)) + additionsPEM
    }

    /// Removes the CAs of other regions from a bundle, for pods and runners, which belong to one cluster.
    package static func removingOtherRegions(from pem: String) -> String {
        pem.firstRange(of: regionMarker).map { String(pem[..<$0.lowerBound]) } ?? pem
    }

    private static func renewedPEM(of record: ClusterRecord, in store: StateStore, now: Int64) throws -> String {
        let source = record.authorityPEM + record.trustedPEM
        return try lastRenewal.withLock { last in
            if let last, last.source == source, (0..<renewalReuseSeconds).contains(now - last.at) { return last.pem }
            let pem = try ClusterAuthority(record, keyring: store.keyring)
                .renewingCertificate(in: record.trustedPEM, now: now)
            last = (source, pem, now)
            return pem
        }
    }
}
