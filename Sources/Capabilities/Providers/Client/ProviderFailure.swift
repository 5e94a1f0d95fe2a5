internal import CommandLine

/// Why a request to an identity provider failed. The message is for the operator and contains no secrets.
package struct ProviderFailure: Error, Equatable, CustomStringConvertible {
    package enum Kind: Sendable {
        /// The operator has not allowed the issuer or the address. No connection was attempted.
        case notAllowed
        case unreachable
        /// The response was a redirect, an error, too large, or not the expected document.
        case badAnswer
        /// This node has reached its limit on calls.
        case busy
        /// The node cannot read or change the cluster's state.
        case unavailable
    }

    static let characterCountMax = 600

    package let kind: Kind
    package let description: String
    /// Whether the provider has no discovery document at the issuer's URL.
    package let isDiscoveryNotFound: Bool

    /// - Parameter message: May quote a provider, so it is truncated and sanitized for a terminal.
    init(_ kind: Kind, _ message: String, isDiscoveryNotFound: Bool = false) {
        self.kind = kind
        self.isDiscoveryNotFound = isDiscoveryNotFound
        description = String(message.asOneLine.unicodeScalars.prefix(Self.characterCountMax))
    }

    static func notAllowed(issuer: String) -> Self {
        Self(
            .notAllowed,
            "the issuer \(issuer) is not allowed in this region; see 'conclave operator provider allow --help'")
    }

    static func skipsDiscovery(issuer: String) -> Self {
        Self(
            .notAllowed,
            "\(issuer) is allowed with --keys-url, which skips discovery; run 'conclave operator provider allow' without that option"
        )
    }

    static func unavailable(_ error: any Error) -> Self { error as? Self ?? Self(.unavailable, "\(error)") }
}
