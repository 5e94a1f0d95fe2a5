internal import COpenSSL

/// Key agreement on Curve25519 (RFC 7748). Any 32 bytes are a private key.
package enum X25519 {
    package static let keyByteCount = 32

    package static func publicKey(of privateKey: SecretBytes) -> [UInt8] {
        let key = load(privateKey)
        defer { EVP_PKEY_free(key) }
        var bytes = [UInt8](repeating: 0, count: keyByteCount)
        var count = keyByteCount
        let status = EVP_PKEY_get_raw_public_key(key, &bytes, &count)
        precondition(status == 1, "a private key has a public half")
        return bytes
    }

    /// - Returns: Nil if the public key has the wrong length or is of small order.
    package static func sharedSecret(_ privateKey: SecretBytes, _ publicKey: [UInt8]) -> SecretBytes? {
        defer { ErrorQueue.clear() }
        let key = load(privateKey)
        defer { EVP_PKEY_free(key) }
        guard let peer = EVP_PKEY_new_raw_public_key(NID_X25519, nil, publicKey, publicKey.count) else { return nil }
        let context = EVP_PKEY_CTX_new(key, nil)
        defer {
            EVP_PKEY_CTX_free(context)
            EVP_PKEY_free(peer)
        }
        guard EVP_PKEY_derive_init(context) == 1, EVP_PKEY_derive_set_peer(context, peer) == 1 else { return nil }
        var status: CInt = 0
        var count: Int = keyByteCount
        let secret = SecretBytes(count: keyByteCount) {
            status = EVP_PKEY_derive(context, $0.baseAddress?.bytes, &count)
        }
        return status == 1 ? secret : nil
    }

    private static func load(_ privateKey: SecretBytes) -> OpaquePointer {
        let key: OpaquePointer? = privateKey.bytes.withPointer { EVP_PKEY_new_raw_private_key(NID_X25519, nil, $0, $1) }
        guard let key else {
            OpenSSLLibrary.exit(on: OpenSSLLibrary.nodeProblem)
            preconditionFailure("a private key has 32 bytes")
        }
        return key
    }
}
