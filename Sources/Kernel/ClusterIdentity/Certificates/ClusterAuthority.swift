package import Crypto
package import Keyring
internal import PeerLinks
package import Raft
package import State

/// The certificate authority of a cluster. Every node can use it: its key is replicated, sealed by the keyring.
///
/// Names and ids in what it issues come from the registry, never from a request. Its own dates do not limit
/// what it issues (crypto.md section 7.3). Safe from any thread; reads no clock.
package struct ClusterAuthority: Sendable {
    /// How long the authority holds, in days. Clients keep its certificate, so it outlives the hardware.
    package static let validityDays = 3_650
    /// How long a node certificate holds, in seconds: 30 days (crypto.md section 7.2).
    package static let nodeValiditySeconds: Int64 = 30 * 86_400
    /// How long a certificate of the API listener holds, in seconds: 90 days.
    package static let apiValiditySeconds: Int64 = 90 * 86_400
    private static let sealTable = ClusterRecord.authorityKeyPlace.table
    private static let sealKey = ClusterRecord.authorityKeyPlace.key

    private let authority: CertificateAuthority
    private let clusterID: String

    /// Makes the authority of a new cluster, or the next one.
    ///
    /// - Parameters:
    ///   - now: Seconds since 1970.
    ///   - isSuccessor: It gets a name of its own: some clients try only the first authority of a name in their bundle.
    /// - Returns: Its certificate, and its key sealed by the keyring: for ``CreateCluster`` or ``CACommand``.
    package static func make(keyring: Keyring, now: Int64, isSuccessor: Bool = false) throws -> (authorityPEM: String, sealedKey: [UInt8]) {
        let name = "Conclave \(keyring.clusterID.prefix(8))" + (isSuccessor ? " \(Keyring.randomIdentifier().prefix(8))" : "")
        let made = try CertificateAuthority.make(commonName: name, validityDays: validityDays, now: now)
        let key = try made.privateKeyPEM()
        let sealed = try keyring.sealRecord(key.bytes, table: sealTable, key: sealKey.span.bytes, revision: 1, term: keyring.currentTerm)
        return (made.certificatePEM, sealed)
    }

    /// Opens the authority of a cluster.
    ///
    /// - Throws: `KeyringError` for a key that this keyring did not seal; `CertificateError` when key and certificate do not match.
    package init(_ record: ClusterRecord, keyring: Keyring) throws {
        var opened = try keyring.openRecord(record.sealedAuthorityKey.span.bytes, table: Self.sealTable, key: Self.sealKey.span.bytes)
        let key = SecretBytes(copying: opened.span.bytes)
        opened.withUnsafeMutableBytes { wipe($0) }
        authority = try CertificateAuthority(certificatePEM: record.authorityPEM, privateKeyPEM: key)
        clusterID = keyring.clusterID
    }

    /// A certificate for both ends of the links between nodes, for a key whose owner has proved that it is that node.
    ///
    /// - Parameter now: Seconds since 1970.
    package func nodeCertificate(for node: NodeID, request: CertificateRequest, now: Int64) throws(CertificateError) -> Certificate {
        try authority.extended(from: now, to: now + Self.nodeValiditySeconds)
            .issue(template(for: node, validitySeconds: Self.nodeValiditySeconds), publicKeyPEM: request.publicKeyPEM, now: now)
    }

    /// The node's own certificate with the same key, valid for its whole time and for 30 days from `now`. It needs no majority, since
    /// peers admit a member by the key that their registry has, and refuse a removed node whatever it shows.
    ///
    /// - Parameter now: Seconds since 1970.
    package func extendedCertificate(of identity: NodeIdentity, now: Int64) throws(CertificateError) -> Certificate {
        let issuedAt = Self.issueTime(of: try Certificate(pem: identity.certificatePEM))
        let request = try CertificateRequest(verifying: try CertificateRequest.make(for: try PrivateKey(pem: identity.privateKeyPEM)))
        let start = min(issuedAt, now)
        let end = max(issuedAt, now) + Self.nodeValiditySeconds
        return try authority.extended(from: start, to: end).issue(
            template(for: identity.node, validitySeconds: end - start), publicKeyPEM: request.publicKeyPEM, now: start)
    }

    /// Returns a bundle for clients, in which this authority's certificate is signed again if it is not valid at `now`.
    package func renewingCertificate(in bundlePEM: String, now: Int64) throws(CertificateError) -> String {
        let certificates = try Certificate.bundle(pem: bundlePEM)
        func needsRenewal(_ certificate: Certificate) -> Bool {
            certificate.publicKeySHA256 == authority.certificate.publicKeySHA256 && !certificate.isValid(at: now)
        }
        guard certificates.contains(where: needsRenewal) else { return bundlePEM }
        let renewed = try authority.extended(from: now, to: now + Int64(Self.validityDays) * 86_400)
        return certificates.map { needsRenewal($0) ? renewed.certificatePEM : $0.pem }.joined()
    }

    private func template(for node: NodeID, validitySeconds: Int64) -> CertificateTemplate {
        guard let identity = PeerIdentity(cluster: clusterID, node: node) else {
            preconditionFailure("a keyring's cluster id is hexadecimal digits")
        }
        return CertificateTemplate(
            commonName: "conclave node \(node)", names: [.uri(identity.uri)], purposes: [.serverAuthentication, .clientAuthentication],
            validitySeconds: validitySeconds)
    }

    /// When a node certificate was issued, in seconds since 1970. An extension never makes it later, or a forgotten node would pass for a new one.
    package static func issueTime(of certificate: Certificate) -> Int64 {
        min(certificate.notAfter - nodeValiditySeconds, certificate.notBefore + CertificateAuthority.clockSkewSeconds)
    }

    /// A certificate with a new key for the API listener, so that one file of authorities trusts all nodes. No node certificate: it
    /// has no URI and is for servers only.
    ///
    /// - Parameters:
    ///   - names: DNS names and IP addresses that clients use.
    ///   - now: Seconds since 1970.
    ///   - otherTime: A second time that the certificate must cover, while it is unknown which of the two is right.
    package func apiCredential(names: [SubjectAlternativeName], now: Int64, otherTime: Int64? = nil)
        throws(CertificateError) -> Credential
    {
        let start = min(now, otherTime ?? now)
        let end = max(now, otherTime ?? now) + Self.apiValiditySeconds
        let template = CertificateTemplate(
            commonName: "conclave", names: names, purposes: [.serverAuthentication], validitySeconds: end - start)
        return try authority.extended(from: start, to: end).issue(template, now: start)
    }
}
