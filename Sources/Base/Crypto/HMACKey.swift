internal import COpenSSL
internal import Glibc

/// A key for HMAC-SHA-256 (FIPS 198-1). Safe from any thread.
package struct HMACKey: Sendable, CustomStringConvertible, CustomReflectable {
    /// The precomputed inner and outer hash states, as a `shim_hmac_halves`.
    fileprivate var hashStates: SecretBytes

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
        hashStates.finishHMAC(absorbedByteCount: 0, data, suffix, into: out)
    }

    /// Always `<redacted>`.
    package var description: String { "<redacted>" }
    /// Hides the key from reflection.
    package var customMirror: Mirror { Mirror(self, children: [:]) }
}

/// An ``HMACKey`` for messages that begin with the same bytes. It hashes the whole blocks of that prefix only once.
package struct PrefixedHMACKey: Sendable {
    private let key: HMACKey
    /// The prefix, cut to whole blocks.
    private let prefixBlocks: [UInt8]
    /// The key's hash states after `prefixBlocks`.
    private let hashStates: SecretBytes

    package init(_ key: HMACKey, likelyPrefix prefix: [UInt8]) {
        let blocks = Array(prefix.dropLast(prefix.count % Int(SHA256_CBLOCK)))
        self.key = key
        prefixBlocks = blocks
        hashStates = SecretBytes(count: key.hashStates.count) { halves in
            key.hashStates.withUnsafeBytes { halves.copyMemory(from: $0) }
            shim_hmac_absorb(halves.baseAddress?.assumingMemoryBound(to: shim_hmac_halves.self), blocks, blocks.count)
        }
    }

    /// Returns the same as ``HMACKey/authenticate(_:_:)``, whether or not `data` begins with the prefix.
    ///
    /// - Parameter data: Must not be secret: its comparison with the prefix is not constant-time.
    package func authenticate(_ data: RawSpan, _ suffix: RawSpan = RawSpan()) -> Digest {
        let count = prefixBlocks.count
        let hasPrefix = data.withUnsafeBytes {
            guard let start = $0.baseAddress, $0.count >= count else { return false }
            return memcmp(start, prefixBlocks, count) == 0
        }
        guard hasPrefix else { return key.authenticate(data, suffix) }
        return Digest {
            hashStates.finishHMAC(absorbedByteCount: count, data.extracting(droppingFirst: count), suffix, into: $0)
        }
    }
}

extension SecretBytes {
    /// Computes an HMAC from these bytes, a `shim_hmac_halves` that has absorbed the start of the message.
    fileprivate func finishHMAC(
        absorbedByteCount: Int, _ data: RawSpan, _ suffix: RawSpan, into out: UnsafeMutableRawBufferPointer
    ) {
        precondition(out.count == Digest.byteCount, "an authenticator has 32 bytes")
        withUnsafeBytes { halves in
            data.withUnsafeBytes { data in
                suffix.withUnsafeBytes { suffix in
                    shim_hmac_sha256(
                        halves.baseAddress?.assumingMemoryBound(to: shim_hmac_halves.self), absorbedByteCount,
                        data.baseAddress, data.count, suffix.baseAddress, suffix.count, out.baseAddress?.bytes)
                }
            }
        }
    }
}
