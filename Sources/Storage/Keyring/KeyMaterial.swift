package import Crypto

/// One generation of a KMS key, unwrapped. It is zeroed when the last reference is released.
package final class KeyMaterial: Sendable {
    private static let checksumByteCount = 4

    let wrappingKey: WrappingKey
    private let clusterID: String

    /// - Parameter wrapped: The output of ``Keyring/wrapKeyMaterial(_:reference:)``.
    package init(wrapped: [UInt8], reference: String, keyring: Keyring) throws(KeyringError) {
        clusterID = keyring.clusterID
        wrappingKey = WrappingKey(
            reference: reference, key: try keyring.unwrapKeyMaterial(wrapped.span.bytes, reference: reference),
            clusterID: clusterID)
    }

    /// The key reference: the text, embedded in each of this key's ciphertexts, that identifies the key.
    package var reference: String { wrappingKey.reference }

    /// Returns a `CiphertextBlob`: a ``MessageWrap`` followed by a prefix of its SHA-256, which distinguishes a damaged
    /// blob from one made with an unknown key.
    ///
    /// The data keys of secrets use a different purpose, so no KMS call can decrypt them.
    ///
    /// - Parameter context: The names and values of the encryption context, in a canonical order.
    package func encrypt(_ plaintext: SecretBytes, context: [String]) -> [UInt8] {
        let message = MessageWrap.seal(
            plaintext.bytes, under: wrappingKey, clusterID: clusterID, purpose: .kmsCiphertext
        ) {
            data in
            for text in context { data.append(text) }
        }
        return message + Self.checksum(of: message)
    }

    /// - Throws: ``KeyringError/notAuthentic`` if the key or context differs, or the blob was altered.
    package func decrypt(_ blob: [UInt8], context: [String]) throws(KeyringError) -> SecretBytes {
        guard Self.reference(in: blob) == reference else { throw .notAuthentic }
        let message = Array(blob.dropLast(Self.checksumByteCount))
        return try MessageWrap.open(
            message.span.bytes, clusterID: clusterID, purpose: .kmsCiphertext, findKey: { _ in wrappingKey },
            fields: { data in for text in context { data.append(text) } })
    }

    /// Returns the key reference in a blob, or nil if the blob is malformed.
    package static func reference(in blob: [UInt8]) -> String? {
        let message = Array(blob.dropLast(checksumByteCount))
        guard message.count > 3, blob.suffix(checksumByteCount) == checksum(of: message) else { return nil }
        return String(validating: message.dropFirst(3).prefix(Int(message[2])), as: UTF8.self)
    }

    private static func checksum(of message: [UInt8]) -> ArraySlice<UInt8> {
        SHA256.hash(message.span.bytes).bytes.prefix(checksumByteCount)
    }
}
