internal import ByteCodec
internal import Crypto

/// A long-lived key in the hierarchy above the data keys. It never encrypts a message directly.
///
/// Each message gets a key of its own, derived with a 128-bit salt, so that no limit on random nonces is ever reached
/// (SP 800-38D allows 2^32 messages under one key with random nonces).
struct WrappingKey: Sendable {
    /// Identifies the key in its ciphertexts, for example `domain/1`.
    let reference: String
    private let derivation: HMACKey
    /// The ID of the cluster whose log entries this key encrypts.
    fileprivate let cluster: String

    init(reference: String, key: SecretBytes, cluster: String) {
        self.reference = reference
        derivation = HMACKey(key)
        self.cluster = cluster
    }

    /// Calls `body` with the derived key for one message.
    func withMessageKey<Result, Failure: Error>(
        _ purpose: Purpose, salt: RawSpan, _ body: (RawSpan) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        try KBKDF.withDerivedKey(from: derivation, label: purpose.derivationLabel.span.bytes, context: salt, body)
    }

    /// Returns the derived key for one message as an owned copy.
    func messageKey(_ purpose: Purpose, salt: RawSpan) -> SecretBytes {
        KBKDF.derive(key: derivation, label: purpose.derivationLabel.span.bytes, context: salt)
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
    private static let randomByteCount = saltByteCount + AESGCM.nonceByteCount

    /// Encrypts `plaintext` with a fresh salt and nonce. `fields` appends the message's context to the associated data.
    static func seal(
        _ plaintext: RawSpan, under key: WrappingKey, cluster: String, purpose: Purpose,
        fields: (inout AssociatedData) -> Void
    ) -> [UInt8] {
        seal(
            plaintext, under: key, random: SecureRandom.bytes(randomByteCount), cluster: cluster, purpose: purpose,
            fields: fields)
    }

    /// Re-encrypts a blob under another key, producing the same bytes on every node. Salt and nonce are a keyed hash of
    /// the old blob, which was just verified to hold this plaintext for these fields, so they repeat only when the
    /// whole message does.
    static func rewrap(
        _ blob: RawSpan, under key: WrappingKey, cluster: String, purpose: Purpose, find: (String) -> WrappingKey?,
        fields: (inout AssociatedData) -> Void
    ) throws(KeyringError) -> [UInt8] {
        let plaintext = try open(blob, cluster: cluster, purpose: purpose, find: find, fields: fields)
        let random = key.withMessageKey(.rewrapSalt, salt: blob) {
            $0.withUnsafeBytes { [UInt8]($0.prefix(randomByteCount)) }
        }
        return seal(plaintext.bytes, under: key, random: random, cluster: cluster, purpose: purpose, fields: fields)
    }

    private static func seal(
        _ plaintext: RawSpan, under key: WrappingKey, random: [UInt8], cluster: String, purpose: Purpose,
        fields: (inout AssociatedData) -> Void
    ) -> [UInt8] {
        let aad = associatedData(cluster, purpose, key, fields)
        let referenceByteCount = key.reference.utf8.count
        var blob = [UInt8](capacity: 3 + referenceByteCount + random.count + plaintext.byteCount + AESGCM.tagByteCount)
        blob.write(version)
        blob.write(algorithm)
        blob.write(UInt8(referenceByteCount))
        blob.write(raw: key.reference.utf8.span.bytes)
        blob += random
        let salt = random.span.bytes.extracting(0..<saltByteCount)
        let nonce = random.span.bytes.extracting(saltByteCount..<random.count)
        key.withMessageKey(purpose, salt: salt) { key in
            aad.withBytes { AESGCM.seal(plaintext, key: key, nonce: nonce, aad: $0, appendingTo: &blob) }
        }
        return blob
    }

    /// Decrypts a blob made by ``seal(_:under:cluster:purpose:fields:)``. `find` looks up the key that the blob refers
    /// to.
    ///
    /// - Throws: ``KeyringError/notAuthentic`` for any mismatch; ``KeyringError/unknownKey(reference:)``.
    static func open(
        _ blob: RawSpan, cluster: String, purpose: Purpose, find: (String) -> WrappingKey?,
        fields: (inout AssociatedData) -> Void
    ) throws(KeyringError) -> SecretBytes {
        try open(
            blob, purpose: purpose, find: find, associatedData: { associatedData(cluster, purpose, $0, fields) },
            with: AESGCM.open)
    }

    /// Decrypts a wrapped key into a buffer of exactly its length. The caller must then call `AESGCM.wipeCachedKey`.
    ///
    /// - Parameter reference: See ``header(of:expecting:)``.
    static func open(
        _ blob: RawSpan, expecting reference: String, cluster: String, purpose: Purpose, find: (String) -> WrappingKey?,
        fields: (inout AssociatedData) -> Void, to destination: UnsafeMutableRawBufferPointer
    ) throws(KeyringError) {
        try open(
            blob, expecting: reference, purpose: purpose, find: find,
            associatedData: { associatedData(cluster, purpose, $0, fields) }
        ) {
            sealed, key, nonce, aad throws(CryptoError) in
            guard sealed.byteCount == destination.count + AESGCM.tagByteCount else { throw .authenticationFailed }
            try AESGCM.open(sealed, key: key, nonce: nonce, aad: aad, to: destination)
        }
    }

    private static func associatedData(
        _ cluster: String, _ purpose: Purpose, _ key: WrappingKey, _ fields: (inout AssociatedData) -> Void
    ) -> AssociatedData {
        var aad = AssociatedData(cluster: cluster, purpose: purpose, keyReference: key.reference)
        fields(&aad)
        return aad
    }

    /// Decrypts a log entry into ordinary memory, since any secrets in the entry are themselves ciphertext.
    static func openLogEntry(_ blob: RawSpan, into plaintext: inout [UInt8], find: (String) -> WrappingKey?)
        throws(KeyringError)
    {
        try open(
            blob, purpose: .logEntry, find: find, associatedData: { associatedData($0.cluster, .logEntry, $0) { _ in } }
        ) {
            sealed, key, nonce, aad throws(CryptoError) in
            try AESGCM.open(sealed, key: key, nonce: nonce, aad: aad, into: &plaintext)
        }
    }

    /// Returns a blob's key reference and the offset of its salt, or nil if the blob is malformed.
    ///
    /// - Parameter known: The likely reference. If it matches, its string is reused to avoid an allocation.
    static func header(of blob: RawSpan, expecting known: String = "") -> (reference: String, end: Int)? {
        blob.withUnsafeBytes { bytes in
            guard bytes.count > 3, bytes[0] == version, bytes[1] == algorithm else { return nil }
            let end = 3 + Int(bytes[2])
            guard bytes.count >= end + randomByteCount + AESGCM.tagByteCount else { return nil }
            let reference = UnsafeRawBufferPointer(rebasing: bytes[3..<end]).bindMemory(to: UInt8.self)
            if reference.elementsEqual(known.utf8) { return (known, end) }
            guard let text = try? UTF8Span(validating: reference.span) else { return nil }
            return (String(copying: text), end)
        }
    }

    private static func open<Plaintext>(
        _ blob: RawSpan, expecting known: String = "", purpose: Purpose, find: (String) -> WrappingKey?,
        associatedData: (WrappingKey) -> AssociatedData,
        with decrypt: (_ sealed: RawSpan, _ key: RawSpan, _ nonce: RawSpan, _ aad: RawSpan) throws(CryptoError) ->
            Plaintext
    ) throws(KeyringError) -> Plaintext {
        guard let (reference, end) = header(of: blob, expecting: known) else { throw .notAuthentic }
        guard let key = find(reference) else { throw .unknownKey(reference: reference) }
        let aad = associatedData(key)
        let salt = blob.extracting(end..<(end + saltByteCount))
        let nonceEnd = end + saltByteCount + AESGCM.nonceByteCount
        let nonce = blob.extracting((end + saltByteCount)..<nonceEnd)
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
