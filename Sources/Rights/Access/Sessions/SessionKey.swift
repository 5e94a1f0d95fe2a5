import Crypto

/// A master key of ``SessionTokens``, from which each token's encryption key and secret access key are derived.
struct SessionKey: Sendable {
    let number: UInt32
    private let masterKey: HMACKey
    private let issuedAtMax: Int64
    private let expiresAtMax: Int64

    private static let tokenLabel = Array("conclave/v1/session-token".utf8)
    private static let secretLabel = Array("conclave/v1/session-secret".utf8)

    init(_ key: SessionTokens.MasterKey) {
        number = key.number
        masterKey = HMACKey(key.bytes)
        issuedAtMax = key.issuedAtMax
        expiresAtMax = key.expiresAtMax
    }

    func isValid(for session: Session) -> Bool { session.issuedAt <= issuedAtMax && session.expiresAt <= expiresAtMax }

    /// Calls `body` with the key that seals the token with this salt.
    func withTokenKey<Result, Failure: Error>(_ salt: RawSpan, _ body: (RawSpan) throws(Failure) -> Result)
        throws(Failure) -> Result
    {
        try KBKDF.withDerivedKey(from: masterKey, label: Self.tokenLabel.span.bytes, context: salt, body)
    }

    /// The secret access key that belongs to the token with this salt.
    func secretAccessKey(_ salt: RawSpan) -> SecretBytes {
        KBKDF.withDerivedKey(from: masterKey, label: Self.secretLabel.span.bytes, context: salt) {
            AccessKey.secret($0)
        }
    }
}
