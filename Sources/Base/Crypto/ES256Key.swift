internal import COpenSSL

/// A P-256 private key that creates JSON Web Signatures with the ES256 algorithm (RFC 7518, section 3.4).
package struct ES256Key: Sendable {
    private static let numberByteCount = 32

    private let key: PrivateKey
    /// The big-endian coordinates of the public key.
    package let x, y: [UInt8]

    package static func generate() throws(CertificateError) -> ES256Key { try ES256Key(try .generateP256()) }

    package init(pem: SecretBytes) throws(CertificateError) { try self.init(try PrivateKey(pem: pem)) }

    private init(_ key: PrivateKey) throws(CertificateError) {
        func coordinate(_ name: String) -> [UInt8]? {
            var number: OpaquePointer?
            defer { BN_free(number) }
            return EVP_PKEY_get_bn_param(key.pointer, name, &number) == 1 ? Self.bytes(of: number) : nil
        }
        guard let x = coordinate("qx"), let y = coordinate("qy"), VerifyingKey(curve: .p256, x: x, y: y) != nil else {
            throw .last(.malformed, "reading a P-256 key")
        }
        self.key = key
        self.x = x
        self.y = y
    }

    /// Returns the key in SEC 1 format (`EC PRIVATE KEY`).
    package func pem() throws(CertificateError) -> SecretBytes {
        ErrorQueue.clear()
        guard let bio = BIO_new(BIO_s_secmem()) else { throw .last(.failed, "writing a private key") }
        defer { BIO_free(bio) }
        guard PEM_write_bio_PrivateKey_traditional(bio, key.pointer, nil, nil, 0, nil, nil) == 1 else {
            throw .last(.failed, "writing a private key")
        }
        var count = 0
        let start = shim_bio_bytes(bio, &count)
        return SecretBytes(copying: UnsafeRawBufferPointer(start: start, count: count))
    }

    /// - Returns: The signature as the concatenation of `r` and `s`.
    package func sign(_ message: [UInt8]) throws(CertificateError) -> [UInt8] {
        ErrorQueue.clear()
        guard let context = EVP_MD_CTX_new() else { throw .last(.failed, "signing") }
        defer { EVP_MD_CTX_free(context) }
        var count = Int(EVP_PKEY_get_size(key.pointer))
        var der = [UInt8](repeating: 0, count: count)
        guard EVP_DigestSignInit(context, nil, EVP_sha256(), nil, key.pointer) == 1,
            EVP_DigestSign(context, &der, &count, message, message.count) == 1
        else { throw .last(.failed, "signing") }
        let signature = der.withUnsafeBufferPointer { bytes in
            var start = bytes.baseAddress
            return d2i_ECDSA_SIG(nil, &start, count)
        }
        defer { ECDSA_SIG_free(signature) }
        guard let signature, let r = Self.bytes(of: ECDSA_SIG_get0_r(signature)),
            let s = Self.bytes(of: ECDSA_SIG_get0_s(signature))
        else {
            throw .last(.failed, "signing")
        }
        return r + s
    }

    private static func bytes(of number: OpaquePointer?) -> [UInt8]? {
        var bytes = [UInt8](repeating: 0, count: numberByteCount)
        return BN_bn2binpad(number, &bytes, CInt(numberByteCount)) == numberByteCount ? bytes : nil
    }
}
