internal import COpenSSL

/// A private key that signs with RSA, ECDSA or Ed25519. Thread-safe.
package final class SigningKey: Sendable {
    package enum Kind: Equatable, Sendable {
        case rsa(bitCount: Int)
        case ecdsa(VerifyingKey.Curve)
        case ed25519
    }

    package enum Scheme: Equatable, Sendable {
        /// RSASSA-PKCS1-v1_5 (RFC 8017).
        case pkcs1(HashAlgorithm)
        /// RSASSA-PSS, with the same hash for MGF1, and a salt of that hash's length.
        case pss(HashAlgorithm)
        /// ECDSA, with signatures in DER.
        case ecdsa(HashAlgorithm)
        /// Ed25519 without a prehash (RFC 8032).
        case ed25519

        /// Nil for a scheme that takes the message itself, not its digest.
        package var hash: HashAlgorithm? {
            switch self {
            case .pkcs1(let hash), .pss(let hash), .ecdsa(let hash): hash
            case .ed25519: nil
            }
        }
    }

    /// Whether a cache may keep another key. OpenSSL holds private keys in the locked arena, and fails when that is
    /// full, also in TLS handshakes.
    package static var hasRoomForCaching: Bool { CRYPTO_secure_used() <= LockedArena.byteCount / 2 }

    private let key: PrivateKey

    /// Returns a new private key as PKCS #8 in PEM. RSA can take seconds.
    package static func generatePEM(_ kind: Kind) throws(CertificateError) -> SecretBytes {
        ErrorQueue.clear()
        let name =
            switch kind {
            case .rsa: "RSA"
            case .ecdsa: "EC"
            case .ed25519: "ED25519"
            }
        let context = EVP_PKEY_CTX_new_from_name(nil, name, nil)
        defer { EVP_PKEY_CTX_free(context) }
        guard context != nil, EVP_PKEY_keygen_init(context) == 1 else { throw .last(.failed, "generating a key") }
        let status: CInt =
            switch kind {
            case .rsa(let bitCount): EVP_PKEY_CTX_set_rsa_keygen_bits(context, CInt(bitCount))
            case .ecdsa(let curve): EVP_PKEY_CTX_set_group_name(context, curve.name)
            case .ed25519: 1
            }
        var pointer: OpaquePointer?
        guard status == 1, EVP_PKEY_generate(context, &pointer) == 1, let pointer else {
            throw .last(.failed, "generating a key")
        }
        return try PrivateKey(owning: pointer).pem()
    }

    package init(pem: SecretBytes) throws(CertificateError) { key = try PrivateKey(pem: pem) }

    /// Returns the public key as a SubjectPublicKeyInfo in DER.
    package func publicKey() throws(CertificateError) -> [UInt8] {
        ErrorQueue.clear()
        var start: UnsafeMutablePointer<UInt8>?
        let count = Int(i2d_PUBKEY(key.pointer, &start))
        guard count > 0, let start else { throw .last(.failed, "writing a public key") }
        defer { shim_clear_free(start, count) }
        return Array(UnsafeBufferPointer(start: start, count: count))
    }

    /// - Parameter input: The message's digest, or the message if the scheme has no ``Scheme/hash``.
    package func sign(_ input: [UInt8], with scheme: Scheme) throws(CertificateError) -> [UInt8] {
        var count = Int(EVP_PKEY_get_size(key.pointer))
        var signature = [UInt8](repeating: 0, count: count)
        let status =
            if scheme == .ed25519 {
                try withMessageContext(EVP_DigestSignInit) {
                    EVP_DigestSign($0, &signature, &count, input, input.count)
                }
            } else {
                try withDigestContext(for: scheme, EVP_PKEY_sign_init) {
                    EVP_PKEY_sign($0, &signature, &count, input, input.count)
                }
            }
        guard status == 1 else { throw .last(.failed, "signing") }
        return Array(signature.prefix(count))
    }

    /// - Parameter input: As for ``sign(_:with:)``.
    package func isValidSignature(_ signature: [UInt8], of input: [UInt8], with scheme: Scheme)
        throws(CertificateError) -> Bool
    {
        defer { ErrorQueue.clear() }
        let status =
            if scheme == .ed25519 {
                try withMessageContext(EVP_DigestVerifyInit) {
                    EVP_DigestVerify($0, signature, signature.count, input, input.count)
                }
            } else {
                try withDigestContext(for: scheme, EVP_PKEY_verify_init) {
                    EVP_PKEY_verify($0, signature, signature.count, input, input.count)
                }
            }
        return status == 1
    }

    /// `EVP_DigestSignInit` or `EVP_DigestVerifyInit`.
    private typealias MessageInitializer = (
        OpaquePointer?, UnsafeMutablePointer<OpaquePointer?>?, OpaquePointer?, OpaquePointer?, OpaquePointer?
    ) -> CInt

    private func withMessageContext(_ initialize: MessageInitializer, _ body: (OpaquePointer) -> CInt)
        throws(CertificateError) -> CInt
    {
        ErrorQueue.clear()
        let context = EVP_MD_CTX_new()
        defer { EVP_MD_CTX_free(context) }
        guard let context, initialize(context, nil, nil, nil, key.pointer) == 1 else {
            throw .last(.failed, "preparing a signature")
        }
        return body(context)
    }

    private func withDigestContext(
        for scheme: Scheme, _ initialize: (OpaquePointer?) -> CInt, _ body: (OpaquePointer) -> CInt
    ) throws(CertificateError) -> CInt {
        ErrorQueue.clear()
        let context = EVP_PKEY_CTX_new_from_pkey(nil, key.pointer, nil)
        defer { EVP_PKEY_CTX_free(context) }
        guard let context, initialize(context) == 1, scheme.configure(context) else {
            throw .last(.failed, "preparing a signature")
        }
        return body(context)
    }
}

extension SigningKey.Scheme {
    fileprivate func configure(_ context: OpaquePointer) -> Bool {
        // With the hash set, OpenSSL also refuses a digest of another length.
        guard EVP_PKEY_CTX_set_signature_md(context, hash?.pointer) == 1 else { return false }
        switch self {
        case .pkcs1: return EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_PADDING) == 1
        case .pss:
            return EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_PSS_PADDING) == 1
                && EVP_PKEY_CTX_set_rsa_pss_saltlen(context, RSA_PSS_SALTLEN_DIGEST) == 1
        case .ecdsa, .ed25519: return true
        }
    }
}

extension VerifyingKey.Curve {
    fileprivate var name: String {
        switch self {
        case .p256: "P-256"
        case .p384: "P-384"
        case .p521: "P-521"
        }
    }
}
