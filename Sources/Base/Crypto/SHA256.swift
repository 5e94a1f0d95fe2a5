internal import COpenSSL

/// SHA-256 (FIPS 180-4).
package enum SHA256 {
    /// The digest of `data`. Safe from any thread.
    package static func hash(_ data: RawSpan) -> Digest {
        var hasher = SHA256Hasher()
        hasher.update(data)
        return hasher.finalize()
    }
}

/// SHA-256 over data that arrives in pieces.
package struct SHA256Hasher: Sendable {
    private var state = SHA256_CTX()

    package init() { shim_sha256_begin(&state) }

    /// Appends `data` to the input.
    package mutating func update(_ data: RawSpan) { data.withPointer { shim_sha256_update(&state, $0, $1) } }

    /// Returns the digest of all input, and resets the hasher.
    package mutating func finalize() -> Digest {
        let digest = Digest { shim_sha256_end(&state, $0.baseAddress?.bytes) }
        shim_sha256_begin(&state)
        return digest
    }
}
