internal import ByteCodec
internal import Crypto
internal import Encodings
internal import Keyring
package import State

/// Encrypts the state of sign-ins in progress, so that any node can handle the next step and no node has to store it.
///
///     number of the session key (4) | salt (16) | expiry and message, sealed | tag (16)        in base64url
///
/// The keys are derived from the session token keys, so a restore or `rotate-keys --end-sessions` invalidates every
/// message. Thread-safe.
package struct TicketCipher: Sendable {
    private static let saltByteCount = 16
    /// A fixed nonce is safe because each message has its own key.
    private static let nonce = [UInt8](repeating: 0, count: AESGCM.nonceByteCount)

    private let store: StateStore

    package init(store: StateStore) { self.store = store }

    /// Seals a message, which adds 44 bytes before base64url encoding.
    ///
    /// - Parameter purpose: A label for the kind of message. The message opens only under the same label.
    package func seal(_ message: [UInt8], for purpose: String, until expiry: Timestamp) throws(SignInFailure) -> String
    {
        guard let currentKey = try? store.sessionKeys().keys.current else { throw .unavailable }
        let salt = SecureRandom.bytes(Self.saltByteCount)
        let nonce = Self.nonce
        var sealed = [UInt8]()
        var plaintext = [UInt8]()
        sealed.write(currentKey.number)
        sealed.write(raw: salt)
        plaintext.write(expiry)
        plaintext.write(raw: message)
        let key = deriveKey(currentKey, salt: salt, purpose: purpose)
        AESGCM.seal(plaintext.span.bytes, key: key.bytes, nonce: nonce.span.bytes, aad: RawSpan(), appendingTo: &sealed)
        return Base64URL.encode(sealed)
    }

    /// - Returns: Nil if this cluster did not seal the text for that purpose, or if it has expired.
    package func open(_ text: String, for purpose: String, at now: Timestamp) -> [UInt8]? {
        guard let bytes = Base64URL.decode(text.utf8.span.bytes) else { return nil }
        let parts = try? ByteReader.decode(bytes.span.bytes) { reader throws(DecodingFailure) in
            (try reader.number(UInt32.self), try reader.bytes(Self.saltByteCount), try reader.rest())
        }
        guard let (number, salt, sealed) = parts, let sessionKey = try? store.sessionKeys().keys.key(number, at: now)
        else {
            return nil
        }
        let key = deriveKey(sessionKey, salt: salt, purpose: purpose)
        let nonce = Self.nonce
        var plaintext: [UInt8] = []
        do {
            try AESGCM.open(
                sealed.span.bytes, key: key.bytes, nonce: nonce.span.bytes, aad: RawSpan(), into: &plaintext)
        } catch { return nil }
        return try? ByteReader.decode(plaintext.span.bytes) { reader throws(DecodingFailure) -> [UInt8]? in
            let expiry = try reader.timestamp()
            let message = try reader.rest()
            return now < expiry ? message : nil
        }
    }

    private func deriveKey(_ sessionKey: SessionKeys.Key, salt: [UInt8], purpose: String) -> SecretBytes {
        var info: [UInt8] = []
        for field in ["conclave/v1/sign-in", store.keyring.clusterID, store.scope.region, purpose] { info.write(field) }
        return HKDF.derive(
            from: store.keyring.sessionKey(seed: sessionKey.seed), salt: salt.span.bytes, info: info.span.bytes,
            count: 32)
    }
}
