internal import ByteCodec
internal import Crypto

/// A long-lived key in the hierarchy above the data keys. It never encrypts a message directly.
///
/// Each message gets a key of its own, derived with a 128-bit salt, so that no limit on random nonces is ever reached
/// (SP 800-38D allows 2^32 messages under one key with random nonces).
struct WrappingKey: Sendable {
    /// Identifies the key in its ciphertexts, for example `domain/1`.
    let reference: String
    private let derivationKey: HMACKey
    /// The ID of the cluster whose log entries this key encrypts.
    fileprivate let clusterID: String

    init(reference: String, key: SecretBytes, clusterID: String) {
        self.reference = reference
        derivationKey = HMACKey(key)
        self.clusterID = clusterID
    }

    /// Calls `body` with the derived key for one message.
    func withMessageKey<Result, Failure: Error>(
        _ purpose: KeyPurpose, salt: RawSpan, _ body: (RawSpan) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        try KBKDF.withDerivedKey(from: derivationKey, label: purpose.derivationLabel.span.bytes, context: salt, body)
    }

    /// Returns the derived key for one message as an owned copy.
    func messageKey(_ purpose: KeyPurpose, salt: RawSpan) -> SecretBytes {
        KBKDF.derive(key: derivationKey, label: purpose.derivationLabel.span.bytes, context: salt)
    }
}

/// The one construction for everything encrypted under a ``WrappingKey``:
///
///     version 1 | algorithm 1 | length of reference | reference | salt (16) | nonce (12) | ciphertext | tag (16)
package enum MessageWrap {
    private static let version: UInt8 = 1
    /// AES-256-GCM under a key from KBKDF-CTR-HMAC-SHA256.
    private static let algorithm: UInt8 = 1
    static let saltByteCount = 16
    private static let saltAndNonceByteCount = saltByteCount + AESGCM.nonceByteCount

    /// Encrypts `plaintext` with a fresh salt and nonce. `fields` appends the message's context to the associated data.
    static func seal(
        _ plaintext: RawSpan, under key: WrappingKey, clusterID: String, purpose: KeyPurpose,
        fields: (inout AssociatedData) -> Void
    ) -> [UInt8] {
        seal(
            plaintext, under: key, saltAndNonce: SecureRandom.bytes(saltAndNonceByteCount), clusterID: clusterID,
            purpose: purpose,
            fields: fields)
    }

    /// Re-encrypts a blob under another key, producing the same bytes on every node. Salt and nonce are a keyed hash of
    /// the old blob, which was just verified to hold this plaintext for these fields, so they repeat only when the
    /// whole message does.
    static func rewrap(
        _ blob: RawSpan, under key: WrappingKey, clusterID: String, purpose: KeyPurpose,
        findKey: (String) -> WrappingKey?,
        fields: (inout AssociatedData) -> Void
    ) throws(KeyringError) -> [UInt8] {
        let plaintext = try open(blob, clusterID: clusterID, purpose: purpose, findKey: findKey, fields: fields)
        let saltAndNonce = key.withMessageKey(.rewrapSalt, salt: blob) {
            $0.withUnsafeBytes { [UInt8]($0.prefix(saltAndNonceByteCount)) }
        }
        return seal(
            plaintext.bytes, under: key, saltAndNonce: saltAndNonce, clusterID: clusterID, purpose: purpose,
            fields: fields)
    }

    private static func seal(
        _ plaintext: RawSpan, under key: WrappingKey, saltAndNonce: [UInt8], clusterID: String, purpose: KeyPurpose,
        fields: (inout AssociatedData) -> Void
    ) -> [UInt8] {
        let aad = associatedData(clusterID, purpose, key, fields)
        let referenceByteCount = key.reference.utf8.count
        var blob = [UInt8](
            capacity: 3 + referenceByteCount + saltAndNonce.count + plaintext.byteCount + AESGCM.tagByteCount)
        blob.write(version)
        blob.write(algorithm)
        blob.write(UInt8(referenceByteCount))
        blob.write(raw: key.reference.utf8.span.bytes)
        blob += saltAndNonce
        let salt = saltAndNonce.span.bytes.extracting(0..<saltByteCount)
        let nonce = saltAndNonce.span.bytes.extracting(saltByteCount..<saltAndNonce.count)
        key.withMessageKey(purpose, salt: salt) { key in
            aad.withBytes { AESGCM.seal(plaintext, key: key, nonce: nonce, aad: $0, appendingTo: &blob) }
        }
        return blob
    }

    /// Decrypts a blob made by ``seal(_:under:clusterID:purpose:fields:)``. `findKey` looks up the key that the blob
    /// refers to.
    ///
    /// - Throws: ``KeyringError/notAuthentic`` for any mismatch; ``KeyringError/unknownKey(reference:)``.
    static func open(
        _ blob: RawSpan, clusterID: String, purpose: KeyPurpose, findKey: (String) -> WrappingKey?,
        fields: (inout AssociatedData) -> Void
    ) throws(KeyringError) -> SecretBytes {
        try open(
            blob, purpose: purpose, findKey: findKey,
            associatedData: { associatedData(clusterID, purpose, $0, fields) },
            with: AESGCM.open)
    }

    /// Decrypts a wrapped key into a buffer of exactly its length. The caller must then call `AESGCM.wipeCachedKey`.
    ///
    /// - Parameter reference: The likely key reference. If it matches, its string is reused to avoid an allocation.
    static func open(
        _ blob: RawSpan, expecting reference: String, clusterID: String, purpose: KeyPurpose,
        findKey: (String) -> WrappingKey?,
        fields: (inout AssociatedData) -> Void, to destination: UnsafeMutableRawBufferPointer
    ) throws(KeyringError) {
        try open(
            blob, expecting: reference, purpose: purpose, findKey: findKey,
            associatedData: { associatedData(clusterID, purpose, $0, fields) }
        ) {
            sealed, key, nonce, aad throws(CryptoError) in
            guard sealed.byteCount == destination.count + AESGCM.tagByteCount else { throw .authenticationFailed }
            try AESGCM.open(sealed, key: key, nonce: nonce, aad: aad, to: destination)
        }
    }

    private static func associatedData(
        _ clusterID: String, _ purpose: KeyPurpose, _ key: WrappingKey, _ fields: (inout AssociatedData) -> Void
    ) -> AssociatedData {
        var aad = AssociatedData(clusterID: clusterID, purpose: purpose, keyReference: key.reference)
        fields(&aad)
        return aad
    }

    /// Decrypts a log entry into ordinary memory, since any secrets in the entry are themselves ciphertext.
    static func openLogEntry(_ blob: RawSpan, into plaintext: inout [UInt8], findKey: (String) -> WrappingKey?)
        throws(KeyringError)
    {
        try open(
            blob, purpose: .logEntry, findKey: findKey,
            associatedData: { associatedData($0.clusterID, .logEntry, $0) { _ in } }
        ) {
            sealed, key, nonce, aad throws(CryptoError) in
            try AESGCM.open(sealed, key: key, nonce: nonce, aad: aad, into: &plaintext)
        }
    }

    /// Returns a blob's key reference and the offset of its salt, or nil if the blob is malformed.
    ///
    /// - Parameter likelyReference: If the blob's reference matches it, this string is reused to avoid an allocation.
    static func header(of blob: RawSpan, expecting likelyReference: String = "") -> (reference: String, end: Int)? {
        blob.withUnsafeBytes { bytes in
            guard bytes.count > 3, bytes[0] == version, bytes[1] == algorithm else { return nil }
            let saltOffset = 3 + Int(bytes[2])
            guard bytes.count >= saltOffset + saltAndNonceByteCount + AESGCM.tagByteCount else { return nil }
            let reference = UnsafeRawBufferPointer(rebasing: bytes[3..<saltOffset])
            if likelyReference.hasUTF8(reference) { return (likelyReference, saltOffset) }
            let utf8 = reference.bindMemory(to: UInt8.self)
            guard let text = try? UTF8Span(validating: utf8.span) else { return nil }
            return (String(copying: text), saltOffset)
        }
    }

    private static func open<Plaintext>(
        _ blob: RawSpan, expecting likelyReference: String = "", purpose: KeyPurpose, findKey: (String) -> WrappingKey?,
        associatedData: (WrappingKey) -> AssociatedData,
        with decrypt: (_ sealed: RawSpan, _ key: RawSpan, _ nonce: RawSpan, _ aad: RawSpan) throws(CryptoError) ->
            Plaintext
    ) throws(KeyringError) -> Plaintext {
        guard let (reference, saltOffset) = header(of: blob, expecting: likelyReference) else { throw .notAuthentic }
        guard let key = findKey(reference) else { throw .unknownKey(reference: reference) }
        let aad = associatedData(key)
        let salt = blob.extracting(saltOffset..<(saltOffset + saltByteCount))
        let nonceEnd = saltOffset + saltByteCount + AESGCM.nonceByteCount
        let nonce = blob.extracting((saltOffset + saltByteCount)..<nonceEnd)
        do throws(CryptoError) {
            return try key.withMessageKey(purpose, salt: salt) { key throws(CryptoError) in
                try aad.withBytes { aad throws(CryptoError) in
                    try decrypt(blob.extracting(nonceEnd..<blob.byteCount), key, nonce, aad)
                }
            }
        } catch {
            throw .notAuthentic
        }
    }
}
