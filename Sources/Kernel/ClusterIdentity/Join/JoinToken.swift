package import Crypto

/// The token that an operator carries from a cluster to a new node. It holds a secret that admits one node, and the
/// hash of the cluster's CA, with which the new node authenticates the cluster before it sends the secret.
///
/// The cluster stores only ``secretHash``.
package struct JoinToken: Sendable, CustomStringConvertible, CustomDebugStringConvertible, CustomReflectable {
    private static let textFormat = TokenTextFormat(prefix: "conclave-join-v1.")
    /// Length of the secret, in bytes.
    package static let secretByteCount = TokenTextFormat.secretByteCount

    package let secret: SecretBytes
    /// The SHA-256 hash of the CA certificate in DER.
    package let caDigest: Digest

    /// Creates a token for the cluster with this CA certificate.
    package static func make(caCertificate: Certificate) -> JoinToken {
        JoinToken(secret: .random(count: secretByteCount), caDigest: caCertificate.sha256)
    }

    init(secret: SecretBytes, caDigest: Digest) {
        precondition(secret.count == Self.secretByteCount, "a token's secret has 32 bytes")
        self.secret = secret
        self.caDigest = caDigest
    }

    /// Parses the text form, ignoring surrounding whitespace.
    ///
    /// - Returns: Nil unless the input is exactly in the form that ``textFormat()`` produces.
    package init?(textFormat: SecretBytes) {
        guard let (secret, caDigest) = Self.textFormat.parse(textFormat) else { return nil }
        self.init(secret: secret, caDigest: caDigest)
    }

    /// The text form, to be shown once.
    package func text() -> SecretBytes { Self.textFormat.format(secret, caDigest) }

    /// The SHA-256 hash of the secret, which the cluster replicates and looks up. The secret has 256 random bits, so
    /// the timing of the lookup reveals nothing.
    package var secretHash: Digest { SHA256.hash(secret.bytes) }

    /// Always `<redacted>`.
    package var description: String { "<redacted>" }
    /// Always `<redacted>`.
    package var debugDescription: String { description }
    /// Shows nothing to `dump`.
    package var customMirror: Mirror { Mirror(self, children: [:]) }
}
