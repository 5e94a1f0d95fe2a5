internal import Glibc

extension UnsafeRawBufferPointer {
    /// Whether the bytes are the same. Not for secrets: it is not constant-time.
    package func isEqual(to other: UnsafeRawBufferPointer) -> Bool {
        guard count == other.count else { return false }
        guard let start = baseAddress, let otherStart = other.baseAddress, count > 0 else { return true }
        return memcmp(start, otherStart, count) == 0
    }
}
