internal import Crypto

/// Re-encrypts wrapped keys under the keys of another term. The output is deterministic, because `apply` must produce
/// the same bytes on every node.
///
/// The methods throw ``KeyringError/notAuthentic`` or ``KeyringError/unknownKey(reference:)`` if the input cannot be
/// decrypted.
extension Keyring {
    /// Returns the term of the key that a wrapped key or log entry refers to, or nil if that is not one of the
    /// cluster's own keys.
    package static func term(ofWrapped blob: RawSpan) -> UInt32? {
        MessageWrap.header(of: blob).flatMap { KeyFamily.term(of: $0.reference) }
    }

    /// Rewraps the data key of a value encrypted under the default key. The ciphertext is unchanged.
    package func rewrap(_ value: EncryptedValue, for context: ValueContext, term: UInt32) throws(KeyringError)
        -> EncryptedValue
    {
        let key = try generation(term).secretsManagerKey
        let wrapped = try MessageWrap.rewrap(
            value.wrappedDataKey.span.bytes, under: key, clusterID: clusterID, purpose: .dataKey, findKey: wrappingKey
        ) {
            Self.bind(&$0, to: context)
        }
        return EncryptedValue(keyReference: key.reference, wrappedDataKey: wrapped[...], ciphertext: value.ciphertext)
    }

    package func rewrapCredential(_ wrapped: [UInt8], accessKeyID: String, account: String, term: UInt32)
        throws(KeyringError) -> [UInt8]
    {
        try MessageWrap.rewrap(
            wrapped.span.bytes, under: try generation(term).credentialsKey, clusterID: clusterID, purpose: .credential,
            findKey: wrappingKey
        ) {
            $0.append(account)
            $0.append(accessKeyID)
        }
    }

    package func rewrapKeyMaterial(_ wrapped: [UInt8], reference: String, term: UInt32) throws(KeyringError) -> [UInt8]
    {
        try MessageWrap.rewrap(
            wrapped.span.bytes, under: try domainKey(term: term).wrappingKey, clusterID: clusterID,
            purpose: .keyEncryptionKey, findKey: domainKey(named:),
            fields: { $0.append(reference) })
    }

    /// Reseals a row, keeping its revision. The plaintext is wiped, since it may be a private key.
    package func resealRecord(_ sealed: [UInt8], table: String, key: [UInt8], term: UInt32) throws(KeyringError)
        -> [UInt8]
    {
        var plaintext = try openRecord(sealed.span.bytes, table: table, key: key.span.bytes)
        defer { plaintext.withUnsafeMutableBytes { wipe($0) } }
        guard let revision = recordRevision(sealed.span.bytes) else { throw .notAuthentic }
        return try sealRecord(plaintext.span.bytes, table: table, key: key.span.bytes, revision: revision, term: term)
    }
}
