package import Crypto
import JSON
package import Keyring
package import State

/// Encrypts, decrypts and rewraps the values of secrets. No other file calls the keyring's functions for values.
///
/// Plaintext leaves in two ways:
///
/// - To clients, through `Call.readValue(_:id:_:_:with:)`, which records the read.
/// - Through `plaintext(of:)` directly, which does not count as a read. ``WholeSecret`` uses it for a restore, an undo,
///   a backup drill and the search for exposed values; Replicas for a copy to another region or account; Rotation to
///   mask values in a function's output.
///
/// Plaintext enters through ``newVersion(_:_:of:at:under:by:)``: API writes, a replica's copies, a restore and an
/// undo.
///
/// `material` is a KMS key's material, or nil for the default key. The caller must have checked that the key may be
/// used.
package struct ValueCipher: Sendable {
    private let keyring: Keyring

    package init(_ keyring: Keyring) { self.keyring = keyring }

    // MARK: Encrypting

    /// Encrypts a value for a secret, and extracts its expiry. The result is safe to replicate and store.
    ///
    /// - Parameter time: The version's creation time: that of the mutation that will carry it or, for a replica, that
    ///   of the original version.
    /// - Parameter author: The ARN of the caller who writes the value.
    package func newVersion(
        _ id: VersionID, _ value: (kind: ValueKind, bytes: SecretBytes), of secret: SecretARN, at time: Timestamp,
        under material: KeyMaterial? = nil, by author: String? = nil
    ) -> NewVersion {
        let context = ValueContext(arn: secret.description, id, value.kind, createdAt: time)
        return NewVersion(
            id: id, kind: value.kind, value: keyring.encrypt(value.bytes, for: context, under: material),
            fingerprint: keyring.fingerprint(
                value.bytes, account: secret.account.description, name: secret.name.rawValue,
                versionID: context.versionID,
                kind: value.kind),
            expiry: Expiry(of: value.bytes, writtenAt: time), author: author)
    }

    /// Copies a stored value into a new version of the same secret, under the same key.
    package func copy(
        of stored: StoredValue, as id: VersionID, at time: Timestamp, under material: KeyMaterial?, by author: String
    ) throws(KeyringError) -> NewVersion {
        let value = (stored.version.kind, try plaintext(of: stored, under: material))
        return newVersion(id, value, of: stored.version.arn, at: time, under: material, by: author)
    }

    // MARK: Decrypting

    /// Decrypts a value directly into a response: text as a string, binary data in base64.
    func write(_ value: LentValue, for context: ValueContext, under material: KeyMaterial?, to json: inout JSONWriter)
        throws
    {
        let count = value.plaintextByteCountMax
        func decrypt(into space: UnsafeMutableRawBufferPointer) throws -> Range<Int> {
            try keyring.decrypt(value, for: context, under: material, into: space)
        }
        switch context.kind {
        case .string: try json.string(ofAtMost: count, decrypt)
        case .binary: try json.base64(ofAtMost: count, decrypt)
        }
    }

    /// Decrypts a value into a newly allocated buffer.
    func plaintext(of value: LentValue, for context: ValueContext, under material: KeyMaterial?) throws(KeyringError)
        -> SecretBytes
    {
        try keyring.decrypt(value, for: context, under: material)
    }

    /// Decrypts a value that was copied out of the store.
    package func plaintext(of stored: StoredValue, under material: KeyMaterial?) throws(KeyringError) -> SecretBytes {
        try keyring.decrypt(stored.value, for: stored.version.context, under: material)
    }

    /// Decrypts a value that was read as part of a ``WholeSecret``.
    package func plaintext(
        of value: EncryptedValue, version id: VersionID, kind: ValueKind, createdAt: Timestamp, in secret: SecretARN,
        under material: KeyMaterial?
    ) throws(KeyringError) -> SecretBytes {
        try keyring.decrypt(
            value, for: ValueContext(arn: secret.description, id, kind, createdAt: createdAt), under: material)
    }

    // MARK: Rewrapping

    /// Rewraps the value's data key under another KMS key, or under the default key. The value itself is not decrypted.
    package func rewrapped(_ stored: StoredValue, from oldMaterial: KeyMaterial?, to newMaterial: KeyMaterial?)
        throws(KeyringError)
        -> EncryptedValue
    {
        try keyring.rewrap(stored.value, for: stored.version.context, from: oldMaterial, to: newMaterial)
    }

    /// Rewraps the data key of a default-key value under the cluster keys of `term`. Produces the same bytes on every
    /// node, as `apply` requires.
    func rewrapped(_ value: EncryptedValue, of version: SecretVersion, arn: String, term: UInt32) throws(KeyringError)
        -> EncryptedValue
    {
        try keyring.rewrap(
            value, for: ValueContext(arn: arn, version.id, version.kind, createdAt: version.createdAt), term: term)
    }
}

extension SecretQueries {
    package var valueCipher: ValueCipher { ValueCipher(store.keyring) }
}

extension StoredVersion {
    /// The context that the value's encryption is bound to.
    var context: ValueContext { ValueContext(arn: arn.description, versionID, kind, createdAt: createdAt) }
}

extension ValueContext {
    fileprivate init(arn: String, _ id: VersionID, _ kind: ValueKind, createdAt: Timestamp) {
        self.init(arn: arn, versionID: id.rawValue, kind: kind, createdAtMilliseconds: createdAt.millisecondsSince1970)
    }
}
