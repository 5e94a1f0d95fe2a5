import ClusterIdentity
package import Crypto

/// The token that an operator carries from one region to another to pair them. It holds a single-use secret and the
/// hash of the issuing cluster's CA certificate, with which the other cluster authenticates the issuer. It is valid
/// only for pairing, and a ``JoinToken`` cannot replace it.
///
/// Text form: `conclave-region-v1.` followed by 64 bytes (secret, hash), encoded by ``TokenText``.
package struct RegionToken: Sendable, CustomStringConvertible, CustomReflectable {
    private static let text = TokenText(prefix: "conclave-region-v1.")
    private static let keyLabel = Array("conclave-region-token-1".utf8)

    private let secret: SecretBytes
    /// The SHA-256 hash of the CA certificate in DER.
    package let authority: Digest

    /// Creates a random token for the cluster with the given CA.
    package static func make(authority: Certificate) -> RegionToken {
        RegionToken(secret: .random(count: TokenText.secretByteCount), authority: authority.sha256)
    }

    private init(secret: SecretBytes, authority: Digest) {
        self.secret = secret
        self.authority = authority
    }

    /// Parses the text form, ignoring surrounding whitespace. Returns nil for anything that ``text()`` does not
    /// produce.
    package init?(text: SecretBytes) {
        guard let (secret, authority) = Self.text.read(text) else { return nil }
        self.init(secret: secret, authority: authority)
    }

    /// The text form, to be shown once.
    package func text() -> SecretBytes { Self.text.write(secret, authority) }

    /// The key derived from the token, which the cluster stores. Both sides prove that they know it; neither the token
    /// nor the key is ever sent.
    package var key: Digest { HMACKey(secret).authenticate(Self.keyLabel.span.bytes) }

    /// Always `<redacted>`.
    package var description: String { "<redacted>" }
    /// Hides the secret from `dump`.
    package var customMirror: Mirror { Mirror(self, children: [:]) }
}
