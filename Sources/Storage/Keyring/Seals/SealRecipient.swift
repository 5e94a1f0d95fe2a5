package import Crypto

/// The public key derived from a ``SealKey``. Encrypts like an X25519 recipient of the age file format:
///
///     ephemeral public key (32) | the secret, wrapped under HKDF-SHA-256(X25519 of both pairs, salt: both public keys)
///
/// The public key is never stored unencrypted, so an attacker can neither forge a keyring that a seal opens nor obtain
/// a curve point to attack.
package struct SealRecipient: Hashable, Codable, Sendable {
    let bytes: [UInt8]

    /// Whether the bytes are a usable public key. Check this for any recipient from untrusted input.
    package var isValid: Bool { X25519.sharedSecret(SealKey.random().privateKey, bytes) != nil }

    /// Returns an empty, undecryptable result if the recipient is not valid.
    package func encrypt(_ secret: SecretBytes, context: [UInt8]) -> [UInt8] {
        let ephemeral = SealKey.random()
        let senderPublicKey = ephemeral.recipient.bytes
        guard let sharedSecret = X25519.sharedSecret(ephemeral.privateKey, bytes) else { return [] }
        return senderPublicKey + messageKey(sharedSecret, from: senderPublicKey).wrap(secret, context: context)
    }

    fileprivate func messageKey(_ sharedSecret: SecretBytes, from sender: [UInt8]) -> SealKey {
        let salt = sender + bytes
        let info = Array("conclave/v1/seal-recipient".utf8)
        return SealKey(
            key: HKDF.derive(
                from: sharedSecret, salt: salt.span.bytes, info: info.span.bytes, count: SealKey.keyByteCount))
    }
}

extension SealKey {
    package var recipient: SealRecipient { SealRecipient(bytes: X25519.publicKey(of: privateKey)) }

    /// - Throws: ``KeyringError/wrongSeal`` unless `message` was encrypted to this key's ``recipient`` with this
    ///   context.
    package func decrypt(_ message: [UInt8], context: [UInt8]) throws(KeyringError) -> SecretBytes {
        let senderPublicKey = Array(message.prefix(X25519.keyByteCount))
        guard let sharedSecret = X25519.sharedSecret(privateKey, senderPublicKey) else { throw .wrongSeal }
        return try recipient.messageKey(sharedSecret, from: senderPublicKey).unwrap(
            Array(message.dropFirst(senderPublicKey.count)), context: context)
    }
}
