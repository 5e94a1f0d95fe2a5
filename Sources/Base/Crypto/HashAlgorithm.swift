internal import COpenSSL

/// A function of the SHA-2 family, for signatures and MACs whose hash the caller chooses.
package enum HashAlgorithm: Sendable {
    case sha224, sha256, sha384, sha512

    package var digestByteCount: Int { Int(EVP_MD_get_size(pointer)) }

    package func hash(_ message: RawSpan) -> [UInt8] {
        var digest = [UInt8](repeating: 0, count: digestByteCount)
        let status = message.withPointer { EVP_Digest($0, $1, &digest, nil, pointer, nil) }
        precondition(status == 1, "the system has no memory left")
        return digest
    }

    /// Returns the HMAC of a message (FIPS 198-1). ``HMACKey`` is faster for SHA-256.
    package func authenticate(_ message: RawSpan, with key: SecretBytes) -> [UInt8] {
        var mac = [UInt8](repeating: 0, count: digestByteCount)
        let hasSucceeded = key.withUnsafeBytes { key in
            message.withPointer { HMAC(pointer, key.baseAddress, CInt(key.count), $0, $1, &mac, nil) != nil }
        }
        precondition(hasSucceeded, "the system has no memory left")
        return mac
    }

    var pointer: OpaquePointer? {
        switch self {
        case .sha224: EVP_sha224()
        case .sha256: EVP_sha256()
        case .sha384: EVP_sha384()
        case .sha512: EVP_sha512()
        }
    }
}
