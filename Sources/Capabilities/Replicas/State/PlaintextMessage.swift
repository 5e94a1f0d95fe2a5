package import ByteCodec
package import Crypto

/// A message to another region that contains plaintext secrets.
package protocol PlaintextMessage {
    func write(to writer: inout some ByteWriter)
}

extension PlaintextMessage {
    /// Encodes the message into an exactly sized buffer that is wiped on release.
    package func encodeAsSecretBytes() -> SecretBytes {
        var counter = ByteCounter()
        write(to: &counter)
        return SecretBytes(count: counter.count) { memory in
            var writer = MemoryWriter(remaining: memory)
            write(to: &writer)
        }
    }
}

/// Writes into preallocated memory, which must be large enough for all writes.
private struct MemoryWriter: ByteWriter {
    var remaining: UnsafeMutableRawBufferPointer

    mutating func write(raw bytes: RawSpan) {
        bytes.withUnsafeBytes { remaining.copyMemory(from: $0) }
        remaining = UnsafeMutableRawBufferPointer(rebasing: remaining[bytes.byteCount...])
    }
}
