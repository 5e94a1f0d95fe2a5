package import Crypto

/// The token that an operator carries from a cluster to a new node. It holds a secret that admits one node, and the
/// hash of the cluster's CA, with which the new node authenticates the cluster before it sends the secret.
///
/// The cluster stores only ``secretHash``.
package struct JoinToken: Sendable, CustomStringConvertible, CustomDebugStringConvertible, CustomReflectable {
    private static let text = TokenText(prefix: "conclave-join-v1.")
    /// Length of the secret, in bytes.
    package static let secretByteCount = TokenText.secretByteCount

    package let secret: SecretBytes
    /// The SHA-256 hash of the CA certificate in DER.
    package let authority: Digest

    /// Creates a token for the cluster with this CA certificate.
    package static func make(authority: Certificate) -> JoinToken {
        JoinToken(secret: .random(count: secretByteCount), authority: authority.sha256)
    }

    init(secret: SecretBytes, authority: Digest) {
        precondition(secret.count == Self.secretByteCount, "a token's secret has 32 bytes")
        self.secret = secret
        self.authority = authority
    }

    /// Parses the text form, ignoring surrounding whitespace.
    ///
    /// - Returns: Nil unless the input is exactly in the form that ``text()`` produces.
    package init?(text: SecretBytes) {
        guard let (secret, authority) = Self.text.read(text) else { return nil }
        self.init(secret: secret, authority: authority)
    }

    /// The text form, to be shown once.
    package func text() -> SecretBytes { Self.text.write(secret, authority) }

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
