internal import COpenSSL

/// A public key for verifying signatures: RSA (PKCS #1 v1.5), or ECDSA on a NIST curve.
///
/// Sendable: an `EVP_PKEY` is never changed after it is made, and OpenSSL counts its references atomically.
package final class VerifyingKey: @unchecked Sendable {
    /// Curves of FIPS 186-4.
    package enum Curve: Sendable {
        case p256, p384, p521

        /// Length of a coordinate, and of each half of a signature, in bytes.
        package var coordinateByteCount: Int {
            switch self {
            case .p256: 32
            case .p384: 48
            case .p521: 66
            }
        }

        fileprivate var objectIdentifier: [UInt8] {
            switch self {
            case .p256: [0x2A, 0x86, 0x48, 0xCE, 0x3D, 0x03, 0x01, 0x07]
            case .p384: [0x2B, 0x81, 0x04, 0x00, 0x22]
            case .p521: [0x2B, 0x81, 0x04, 0x00, 0x23]
            }
        }
    }

    package enum Kind: Hashable, Sendable { case rsa, ecdsa(Curve) }

    /// Shorter moduli can be factored (RFC 7518, section 3.3); longer ones would let a sender of signatures exhaust
    /// this server's CPU.
    package static let modulusBitCounts = 2_048...8_192
    /// A longer exponent slows verification without adding security. The usual 65,537 takes three bytes.
    static let exponentByteCountMax = 4

    package let kind: Kind
    private let pointer: OpaquePointer

    deinit { EVP_PKEY_free(pointer) }

    /// Creates an RSA key from its big-endian modulus and exponent. Returns nil if they are invalid.
    package convenience init?(modulus: [UInt8], exponent: [UInt8]) {
        guard modulus.count <= Self.modulusBitCounts.upperBound / 8, exponent.count <= Self.exponentByteCountMax else {
            return nil
        }
        let rsaEncryption: [UInt8] = [0x2A, 0x86, 0x48, 0x86, 0xF7, 0x0D, 0x01, 0x01, 0x01]
        self.init(
            .rsa, algorithm: DER.sequence(DER.objectIdentifier(rsaEncryption), DER.null),
            key: DER.sequence(DER.integer(modulus), DER.integer(exponent)))
        guard Self.modulusBitCounts ~= Int(EVP_PKEY_get_bits(pointer)) else { return nil }
    }

    /// Creates an ECDSA key from its big-endian coordinates. Returns nil if the point is not on the curve.
    package convenience init?(curve: Curve, x: [UInt8], y: [UInt8]) {
        guard x.count == curve.coordinateByteCount, y.count == curve.coordinateByteCount else { return nil }
        let ecPublicKey: [UInt8] = [0x2A, 0x86, 0x48, 0xCE, 0x3D, 0x02, 0x01]
        // The prefix 4 marks an uncompressed point (SEC 1, section 2.3.3).
        self.init(
            .ecdsa(curve),
            algorithm: DER.sequence(DER.objectIdentifier(ecPublicKey), DER.objectIdentifier(curve.objectIdentifier)),
            key: [4] + x + y)
    }

    /// `algorithm` and `key` are the two parts of a SubjectPublicKeyInfo (RFC 5280, section 4.1).
    private init?(_ kind: Kind, algorithm: [UInt8], key: [UInt8]) {
        let info = DER.sequence(algorithm, DER.bitString(key))
        let pointer = info.withUnsafeBufferPointer { bytes in
            var start = bytes.baseAddress
            return d2i_PUBKEY(nil, &start, bytes.count)
        }
        defer { ErrorQueue.clear() }
        guard let pointer else { return nil }
        self.kind = kind
        self.pointer = pointer
    }

    /// Whether the key's owner signed `message`. Safe from any thread.
    ///
    /// - Parameter signature: For ECDSA, the concatenation of `r` and `s`, as in JSON Web Signatures (RFC 7518, section
    ///   3.4).
    package func isValidSignature(_ signature: [UInt8], of message: RawSpan, hash: HashAlgorithm) -> Bool {
        var signature = signature
        if case .ecdsa(let curve) = kind {
            guard signature.count == 2 * curve.coordinateByteCount else { return false }
            signature = DER.sequence(
                DER.integer(signature.prefix(curve.coordinateByteCount)),
                DER.integer(signature.suffix(curve.coordinateByteCount)))
        }
        guard let context = EVP_MD_CTX_new() else { preconditionFailure("the system has no memory left") }
        defer {
            EVP_MD_CTX_free(context)
            ErrorQueue.clear()
        }
        return EVP_DigestVerifyInit(context, nil, hash.pointer, nil, pointer) == 1
            && message.withPointer { EVP_DigestVerify(context, signature, signature.count, $0, $1) == 1 }
    }
}
