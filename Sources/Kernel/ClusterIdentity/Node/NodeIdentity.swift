internal import ByteCodec
package import Crypto
package import Keyring
internal import PeerLinks
package import Raft
package import State

/// What a node keeps on disk about itself: which node of which cluster it is, and the certificate and key that prove it.
///
/// The key lies sealed by the keyring for this cluster and node: the file is worth nothing without the keyring, and no other node's
/// keyring entry opens it under another id.
package struct NodeIdentity: Sendable {
    private static let magic = "conclave-identity-1"
    private static let sealTable = "identity"
    private static let textBytesMax = 16_384
    /// The procedure for a node whose own files cannot be repaired.
    package static let replacementAdvice =
        "join a new node from an empty data directory and run 'conclave cluster replace' (for an only node: 'conclave operator snapshot restore')"
    private static let remedy = "if it is damaged, put back a copy, or \(replacementAdvice)"

    package var clusterID: String
    package var node: NodeID
    /// The node certificate.
    package var certificatePEM: String
    /// The cluster's authority; two while it is being replaced.
    package var authorityPEM: String
    /// PKCS #8 in PEM.
    package var privateKeyPEM: SecretBytes

    package init(clusterID: String, node: NodeID, certificatePEM: String, authorityPEM: String, privateKeyPEM: SecretBytes) {
        self.clusterID = clusterID
        self.node = node
        self.certificatePEM = certificatePEM
        self.authorityPEM = authorityPEM
        self.privateKeyPEM = privateKeyPEM
    }

    /// The identity that a join gave.
    package init(_ grant: JoinGrant, key: PrivateKey) throws(CertificateError) {
        self.init(
            clusterID: grant.clusterID, node: grant.node, certificatePEM: grant.certificatePEM, authorityPEM: grant.authorityPEM,
            privateKeyPEM: try key.pem())
    }

    /// The identity of a cluster's first node, which nobody else can let in.
    ///
    /// - Parameter now: Seconds since 1970.
    package init(first node: NodeID, key: PrivateKey, of cluster: ClusterRecord, keyring: Keyring, now: Int64) throws {
        let request = try CertificateRequest(verifying: try CertificateRequest.make(for: key))
        let certificate = try ClusterAuthority(cluster, keyring: keyring).nodeCertificate(for: node, request: request, now: now)
        self.init(
            clusterID: keyring.clusterID, node: node, certificatePEM: certificate.pem, authorityPEM: cluster.trustedPEM, privateKeyPEM: try key.pem())
    }

    /// Certificate chain (the authority included, for nodes that join) and key, for TLS.
    package var credential: Credential { Credential(certificatePEM: certificatePEM + authorityPEM, privateKeyPEM: privateKeyPEM) }

    /// Writes the file, durably and as a whole.
    ///
    /// - Throws: ``KeyringError/file(_:)``.
    package func write(to path: String, keyring: Keyring) throws(KeyringError) {
        let sealed = try keyring.sealRecord(
            privateKeyPEM.bytes, table: Self.sealTable, key: Self.sealKey(node).span.bytes, revision: 1, term: keyring.currentTerm)
        var bytes: [UInt8] = []
        for text in [Self.magic, clusterID] { bytes.write(text, length: .uint32) }
        bytes.write(node.raw)
        for text in [certificatePEM, authorityPEM] { bytes.write(text, length: .uint32) }
        bytes.write(field: sealed, length: .uint32)
        try PrivateFile.write(bytes.span.bytes, to: path)
    }

    /// Reads the file of a node, and checks that it is of this cluster and that its parts belong together.
    ///
    /// - Throws: ``KeyringError/file(_:)`` with a sentence.
    package static func read(from path: String, keyring: Keyring) throws(KeyringError) -> NodeIdentity {
        let file = try PrivateFile.read(path)
        let parts = try? ByteReader.decode(file.bytes) { reader throws(DecodingFailure) in
            func text() throws(DecodingFailure) -> String { try reader.text(length: .uint32, max: textBytesMax) }
            guard try text() == magic else { throw .unknownValue }
            return (try text(), NodeID(try reader.number()), try text(), try text(), try reader.field(length: .uint32, max: textBytesMax))
        }
        guard let (clusterID, node, certificatePEM, authorityPEM, sealed) = parts else { throw .file("'\(path)' is not an identity of this version of conclave; \(remedy)") }
        guard clusterID == keyring.clusterID else { throw .file("'\(path)' is of cluster '\(clusterID)', and the keyring beside it of '\(keyring.clusterID)'; \(remedy)") }
        guard var opened = try? keyring.openRecord(sealed.span.bytes, table: sealTable, key: sealKey(node).span.bytes) else {
            throw .file("'\(path)' holds a key that the keyring beside it does not open; \(remedy)")
        }
        let key = SecretBytes(copying: opened.span.bytes)
        opened.withUnsafeMutableBytes { wipe($0) }
        let identity = NodeIdentity(
            clusterID: clusterID, node: node, certificatePEM: certificatePEM, authorityPEM: authorityPEM, privateKeyPEM: key)
        guard identity.isConsistent else { throw .file("'\(path)' holds a certificate that is not for its node and key; \(remedy)") }
        return identity
    }

    /// Whether the key matches the certificate, and that and its authority have valid signatures. The file has no checksum over them.
    package var isIntact: Bool {
        guard let certificate = try? Certificate(pem: certificatePEM), let authorities = try? Certificate.bundle(pem: authorityPEM) else { return false }
        return isConsistent && authorities.contains { certificate.isIssued(by: $0) && $0.isIssued(by: $0) }
    }

    /// Whether the certificate is for this node of this cluster and for this key.
    private var isConsistent: Bool {
        do throws(CertificateError) {
            let certificate = try Certificate(pem: certificatePEM)
            guard try !Certificate.bundle(pem: authorityPEM).isEmpty else { return false }
            let publicKey = try PrivateKey(pem: privateKeyPEM).publicKeySHA256()
            guard let named = PeerIdentity(certificate: certificate), certificate.publicKeySHA256 == publicKey else { return false }
            return named == PeerIdentity(cluster: clusterID, node: node)
        } catch {
            return false
        }
    }

    private static func sealKey(_ node: NodeID) -> [UInt8] { Array("node/\(node)".utf8) }
}
