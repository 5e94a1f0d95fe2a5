internal import COpenSSL

/// An error from a cryptographic operation.
package enum CryptoError: Error, Equatable, CustomStringConvertible {
    /// The tag does not match. The key, nonce or associated data is wrong, or the ciphertext was altered; the causes
    /// are indistinguishable.
    case authenticationFailed

    package var description: String { "the ciphertext does not belong here or was altered" }
}

/// AES-256-GCM (SP 800-38D) with a 96-bit nonce and a 128-bit tag after the ciphertext. Safe from any thread.
///
/// Callers must never reuse a nonce with the same key; see `Keyring`, which derives a key per message.
package enum AESGCM {
    /// Length of a key, in bytes.
    package static let keyByteCount = 32
    /// Length of a nonce, in bytes.
    package static let nonceByteCount = 12
    /// Length of a tag, in bytes.
    package static let tagByteCount = 16

    /// Appends ciphertext and tag of `plaintext` to `output`.
    package static func seal(
        _ plaintext: RawSpan, key: RawSpan, nonce: RawSpan, aad: RawSpan, appendingTo output: inout [UInt8]
    ) {
        let start = output.count
        output.append(contentsOf: repeatElement(0, count: plaintext.byteCount + tagByteCount))
        output.withUnsafeMutableBytes {
            seal(
                plaintext, key: key, nonce: nonce, aad: aad, into: UnsafeMutableRawBufferPointer(rebasing: $0[start...])
            )
        }
        shim_gcm_forget()
    }

    /// Writes the ciphertext and tag to `output`, which must have exactly their combined length.
    ///
    /// The key stays in the thread's cipher context until the next message. If the plaintext is secret, seal another
    /// message at once or call ``wipeCachedKey()``.
    package static func seal(
        _ plaintext: RawSpan, key: RawSpan, nonce: RawSpan, aad: RawSpan, into output: UnsafeMutableRawBufferPointer
    ) {
        checkSizes(key, nonce)
        precondition(output.count == plaintext.byteCount + tagByteCount, "the output has room for ciphertext and tag")
        let status = plaintext.withUnsafeBytes { plaintext in
            key.withUnsafeBytes { key in
                nonce.withUnsafeBytes { nonce in
                    aad.withUnsafeBytes { aad in
                        shim_gcm_seal(
                            Algorithms.aes256GCM, key.baseAddress, nonce.baseAddress, aad.baseAddress, CInt(aad.count),
                            plaintext.baseAddress,
                            CInt(plaintext.count), output.baseAddress, CInt(tagByteCount))
                    }
                }
            }
        }
        precondition(status == 1, "bytes in memory are always encrypted")
    }

    private static func checkSizes(_ key: RawSpan, _ nonce: RawSpan) {
        precondition(
            key.byteCount == keyByteCount && nonce.byteCount == nonceByteCount, "256-bit keys and 96-bit nonces only")
    }

    /// Decrypts ciphertext and tag.
    ///
    /// - Throws: ``CryptoError/authenticationFailed``, without exposing any plaintext.
    package static func open(_ sealed: RawSpan, key: RawSpan, nonce: RawSpan, aad: RawSpan) throws(CryptoError)
        -> SecretBytes
    {
        guard sealed.byteCount >= tagByteCount else { throw .authenticationFailed }
        var isAuthentic = false
        let plaintext = SecretBytes(count: sealed.byteCount - tagByteCount) {
            isAuthentic = open(sealed, key: key, nonce: nonce, aad: aad, into: $0)
        }
        shim_gcm_forget()
        guard isAuthentic else { throw .authenticationFailed }
        return plaintext
    }

    /// Decrypts data that is not secret or is itself ciphertext, replacing the contents of `plaintext`.
    ///
    /// - Throws: ``CryptoError/authenticationFailed``, without exposing any plaintext.
    package static func open(
        _ sealed: RawSpan, key: RawSpan, nonce: RawSpan, aad: RawSpan, into plaintext: inout [UInt8]
    ) throws(CryptoError) {
        guard sealed.byteCount >= tagByteCount else { throw .authenticationFailed }
        plaintext.removeAll(keepingCapacity: true)
        plaintext.append(contentsOf: repeatElement(0, count: sealed.byteCount - tagByteCount))
        let isAuthentic = plaintext.withUnsafeMutableBytes { open(sealed, key: key, nonce: nonce, aad: aad, into: $0) }
        guard isAuthentic else {
            plaintext.withUnsafeMutableBytes { wipe($0) }
            throw .authenticationFailed
        }
    }

    /// Decrypts into `destination`, which must have room for the plaintext. Call ``wipeCachedKey()`` afterwards if the
    /// plaintext is secret.
    ///
    /// - Throws: ``CryptoError/authenticationFailed``, after wiping `destination`.
    package static func open(
        _ sealed: RawSpan, key: RawSpan, nonce: RawSpan, aad: RawSpan, to destination: UnsafeMutableRawBufferPointer
    ) throws(CryptoError) {
        guard sealed.byteCount >= tagByteCount, open(sealed, key: key, nonce: nonce, aad: aad, into: destination) else {
            wipe(destination)
            throw .authenticationFailed
        }
    }

    /// Wipes the last message's key from this thread's cipher context.
    package static func wipeCachedKey() { shim_gcm_forget() }

    private static func open(
        _ sealed: RawSpan, key: RawSpan, nonce: RawSpan, aad: RawSpan, into destination: UnsafeMutableRawBufferPointer
    ) -> Bool {
        checkSizes(key, nonce)
        let count = sealed.byteCount - tagByteCount
        precondition(destination.count >= count, "the destination holds the whole plaintext")
        let status = sealed.withUnsafeBytes { sealed in
            key.withUnsafeBytes { key in
                nonce.withUnsafeBytes { nonce in
                    aad.withUnsafeBytes { aad in
                        shim_gcm_open_once(
                            Algorithms.aes256GCM, key.baseAddress, nonce.baseAddress, aad.baseAddress, CInt(aad.count),
                            sealed.baseAddress,
                            CInt(count),
                            destination.baseAddress, CInt(tagByteCount))
                    }
                }
            }
        }
        precondition(status >= 0, "the system has no memory left")
        return status == 1
    }
}
