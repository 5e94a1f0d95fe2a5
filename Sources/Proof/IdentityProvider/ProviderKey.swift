internal import Access
internal import COpenSSL
package import Crypto
internal import Encodings

/// An identity provider's key pair, generated for tests.
package final class ProviderKey: @unchecked Sendable {
    // Never mutated after `init`, which makes `@unchecked Sendable` safe.
    private let pointer: OpaquePointer
    package let kind: VerifyingKey.Kind

    package static let rsa = ProviderKey(rsaBitCount: 2_048)
    package static let p256 = ProviderKey(.p256, "P-256")
    package static let p384 = ProviderKey(.p384, "P-384")
    package static let p521 = ProviderKey(.p521, "P-521")

    package init(rsaBitCount: CInt) {
        kind = .rsa
        pointer = Self.generateKey("RSA") { EVP_PKEY_CTX_set_rsa_keygen_bits($0, rsaBitCount) }
    }

    package init(_ curve: VerifyingKey.Curve, _ name: String) {
        kind = .ecdsa(curve)
        pointer = Self.generateKey("EC") { EVP_PKEY_CTX_set_group_name($0, name) }
    }

    deinit { EVP_PKEY_free(pointer) }

    private static func generateKey(_ type: String, _ configure: (OpaquePointer?) -> CInt) -> OpaquePointer {
        let context = EVP_PKEY_CTX_new_from_name(nil, type, nil)
        defer { EVP_PKEY_CTX_free(context) }
        var key: OpaquePointer?
        guard EVP_PKEY_keygen_init(context) == 1, configure(context) == 1, EVP_PKEY_generate(context, &key) == 1,
            let key
        else {
            preconditionFailure("OpenSSL makes keys")
        }
        return key
    }

    /// Returns a parameter of the public key as big-endian bytes.
    private func parameter(_ name: String, byteCount: Int? = nil) -> [UInt8] {
        var number: OpaquePointer?
        precondition(EVP_PKEY_get_bn_param(pointer, name, &number) == 1)
        defer { BN_free(number) }
        var bytes = [UInt8](repeating: 0, count: byteCount ?? Int(BN_num_bits(number) + 7) / 8)
        precondition(BN_bn2binpad(number, &bytes, CInt(bytes.count)) == bytes.count)
        return bytes
    }

    /// The members of the public key's JWK.
    var jwkMembers: [String: String] {
        switch kind {
        case .rsa: ["kty": "RSA", "n": Base64URL.encode(parameter("n")), "e": Base64URL.encode(parameter("e"))]
        case .ecdsa(let curve):
            [
                "kty": "EC", "crv": "P-\(curve == .p521 ? 521 : curve.coordinateByteCount * 8)",
                "x": Base64URL.encode(parameter("qx", byteCount: curve.coordinateByteCount)),
                "y": Base64URL.encode(parameter("qy", byteCount: curve.coordinateByteCount)),
            ]
        }
    }

    /// Signs `text` and returns the signature in JWS format.
    func sign(_ text: String, sha bitCount: Int) -> [UInt8] {
        let context = EVP_MD_CTX_new()
        defer { EVP_MD_CTX_free(context) }
        let hash = bitCount == 256 ? EVP_sha256() : bitCount == 384 ? EVP_sha384() : EVP_sha512()
        let text = Array(text.utf8)
        var signature = [UInt8](repeating: 0, count: 1_024)
        var count = signature.count
        precondition(EVP_DigestSignInit(context, nil, hash, nil, pointer) == 1)
        precondition(EVP_DigestSign(context, &signature, &count, text, text.count) == 1)
        guard case .ecdsa(let curve) = kind else { return Array(signature.prefix(count)) }
        let ecdsaSignature = signature.withUnsafeBufferPointer { bytes in
            var start = bytes.baseAddress
            return d2i_ECDSA_SIG(nil, &start, count)
        }
        defer { ECDSA_SIG_free(ecdsaSignature) }
        var raw = [UInt8](repeating: 0, count: 2 * curve.coordinateByteCount)
        raw.withUnsafeMutableBufferPointer { bytes in
            _ = BN_bn2binpad(ECDSA_SIG_get0_r(ecdsaSignature), bytes.baseAddress, CInt(curve.coordinateByteCount))
            _ = BN_bn2binpad(
                ECDSA_SIG_get0_s(ecdsaSignature), bytes.baseAddress.map { $0 + curve.coordinateByteCount },
                CInt(curve.coordinateByteCount))
        }
        return raw
    }
}
