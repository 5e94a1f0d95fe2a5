internal import Glibc

extension String {
    /// Whether the UTF-8 of this text is exactly `bytes`. Not for secrets: it is not constant-time.
    public func hasUTF8(_ bytes: UnsafeRawBufferPointer) -> Bool {
        guard utf8.count == bytes.count else { return false }
        return utf8.span.bytes.withUnsafeBytes {
            guard let start = $0.baseAddress, let otherStart = bytes.baseAddress else { return true }
            return memcmp(start, otherStart, bytes.count) == 0
        }
    }
}
