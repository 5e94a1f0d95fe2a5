internal import COpenSSL

/// Random bytes from OpenSSL's generator (seeded by the kernel). Safe from any thread.
package enum SecureRandom {
    /// Fills `bytes` with secret random data. Ends the process if the generator fails, since nothing that depends on
    /// it could continue safely.
    package static func fill(_ bytes: UnsafeMutableRawBufferPointer) {
        guard bytes.count > 0 else { return }
        check(RAND_bytes(bytes.baseAddress?.bytes, CInt(bytes.count)))
    }

    /// Fills `bytes` with non-secret random data (identifiers, salts, nonces), at a tenth of the cost.
    private static func fillNonSecret(_ bytes: UnsafeMutableRawBufferPointer) {
        check(shim_random_public(bytes.baseAddress?.bytes, bytes.count))
    }

    private static func check(_ status: CInt) {
        if status != 1 { OpenSSLLibrary.exit(on: OpenSSLLibrary.clientProblem) }
        precondition(status == 1, "the random generator failed; no key or nonce may be made")
    }

    /// `count` random bytes that are not secret.
    package static func bytes(_ count: Int) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: count) { buffer, initialized in
            fillNonSecret(UnsafeMutableRawBufferPointer(buffer))
            initialized = count
        }
    }

    /// 128 random bits for an identifier.
    package static func identifier() -> (high: UInt64, low: UInt64) {
        var words: (high: UInt64, low: UInt64) = (0, 0)
        withUnsafeMutableBytes(of: &words) { fillNonSecret($0) }
        return words
    }

    /// A `RandomNumberGenerator` backed by the same source, for non-secret shuffles and unbiased choices.
    package struct Generator: RandomNumberGenerator, Sendable {
        package init() {}
        package mutating func next() -> UInt64 {
            var value: UInt64 = 0
            withUnsafeMutableBytes(of: &value) { fillNonSecret($0) }
            return value
        }
    }
}
