import ClusterIdentity
package import Crypto

/// The token that an operator carries from one region to another to pair them. It holds a single-use secret and the
/// hash of the issuing cluster's CA certificate, with which the other cluster authenticates the issuer. It is valid
/// only for pairing, and a ``JoinToken`` cannot replace it.
///
/// Text form: `conclave-region-v1.` followed by 64 bytes (secret, hash), encoded by ``TokenTextFormat``.
package struct RegionToken: Sendable, CustomStringConvertible, CustomReflectable {
    private static let textFormat = TokenTextFormat(prefix: "conclave-region-v1.")
    private static let keyLabel = Array("conclave-region-token-1".utf8)

    private let secret: SecretBytes
    /// The SHA-256 hash of the CA certificate in DER.
    package let caDigest: Digest

    /// Creates a random token for the cluster with the given CA.
    package static func make(ca: Certificate) -> RegionToken {
        RegionToken(secret: .random(count: TokenTextFormat.secretByteCount), caDigest: ca.sha256)
    }

    private init(secret: SecretBytes, caDigest: Digest) {
        self.secret = secret
        self.caDigest = caDigest
    }

    /// Parses the text form, ignoring surrounding whitespace. Returns nil for anything that ``textFormat()`` does not
    /// produce.
    package init?(textFormat: SecretBytes) {
        guard let (secret, authority) = Self.textFormat.parse(textFormat) else { return nil }
        self.init(secret: secret, caDigest: authority)
    }

    /// The text form, to be shown once.
    package func text() -> SecretBytes { Self.textFormat.format(secret, caDigest) }

    /// The key derived from the token, which the cluster stores. Both sides prove that they know it; neither the token
    /// nor the key is ever sent.
    package var key: Digest { HMACKey(secret).authenticate(Self.keyLabel.span.bytes) }

    /// Always `<redacted>`.
    package var description: String { "<redacted>" }
    /// Hides the secret from `dump`.
    package var customMirror: Mirror { Mirror(self, children: [:]) }
}
