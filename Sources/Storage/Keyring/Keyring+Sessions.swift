package import Crypto

/// Keys for session tokens. Each is derived from the fingerprint key and a seed, so the state only has to store seeds.
extension Keyring {
    /// The initial seed of every cluster.
    package static let firstSessionSeed = Array("SessionToken".utf8)

    /// Returns a seed that is the same on every node and cannot be computed without the term's domain key.
    ///
    /// - Throws: ``KeyringError/unknownKey(reference:)`` for a term that this keyring does not hold.
    package func sessionSeed(term: UInt32) throws(KeyringError) -> [UInt8] {
        try domainKey(term: term).wrappingKey.messageKey(.sessionSeed, salt: RawSpan()).withUnsafeBytes { [UInt8]($0) }
    }

    /// Derives the key as a fingerprint with an empty account, so that it cannot equal the fingerprint of any secret
    /// value.
    package func sessionKey(seed: [UInt8]) -> SecretBytes {
        let derived = fingerprint(
            SecretBytes(copying: seed.span.bytes), account: "", name: "", versionID: "conclave/session-token/1",
            kind: .binary)
        return SecretBytes(copying: derived.bytes.span.bytes)
    }
}
