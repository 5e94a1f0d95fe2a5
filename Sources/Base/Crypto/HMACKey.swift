internal import COpenSSL

/// A key for HMAC-SHA-256 (FIPS 198-1). Safe from any thread.
package struct HMACKey: Sendable, CustomStringConvertible, CustomReflectable {
    /// The precomputed inner and outer hash states, as a `shim_hmac_halves`.
    private var hashStates: SecretBytes

    package init(_ key: RawSpan) {
        // A key longer than one block is replaced by its hash.
        let block = SecretBytes(count: Int(SHA256_CBLOCK)) { block in
            if key.byteCount > block.count {
                var hash = SHA256.hash(key)
                hash.withUnsafeBytes { block.copyMemory(from: $0) }
                withUnsafeMutableBytes(of: &hash) { wipe($0) }
            } else {
                key.withUnsafeBytes { block.copyMemory(from: $0) }
            }
        }
        hashStates = SecretBytes(count: MemoryLayout<shim_hmac_halves>.size) { halves in
            block.bytes.withPointer { block, _ in
                shim_hmac_key(halves.baseAddress?.assumingMemoryBound(to: shim_hmac_halves.self), block)
            }
        }
    }

    package init(_ key: SecretBytes) { self.init(key.bytes) }

    /// See ``SecretBytes/forCaching()``.
    package func forCaching() -> HMACKey {
        var key = self
        key.hashStates = hashStates.forCaching()
        return key
    }

    /// Returns the HMAC of `data` followed by `suffix`.
    package func authenticate(_ data: RawSpan, _ suffix: RawSpan = RawSpan()) -> Digest {
        Digest { authenticate(data, suffix, into: $0) }
    }

    /// Writes the 32-byte HMAC to `out`. Use this when the result is secret.
    func authenticate(_ data: RawSpan, _ suffix: RawSpan = RawSpan(), into out: UnsafeMutableRawBufferPointer) {
        precondition(out.count == Digest.byteCount, "an authenticator has 32 bytes")
        hashStates.withUnsafeBytes { halves in
            data.withUnsafeBytes { data in
                suffix.withUnsafeBytes { suffix in
                    shim_hmac_sha256(
                        halves.baseAddress?.assumingMemoryBound(to: shim_hmac_halves.self), data.baseAddress,
                        data.count, suffix.baseAddress,
                        suffix.count,
                        out.baseAddress?.bytes)
                }
            }
        }
    }

    /// Always `<redacted>`.
    package var description: String { "<redacted>" }
    /// Hides the key from reflection.
    package var customMirror: Mirror { Mirror(self, children: [:]) }
}
