/// Base64 as used in tokens: the URL-safe alphabet, without padding (RFC 4648, section 5; RFC 7515, section 2).
///
/// Decoding rejects other characters and non-canonical text, so every value has exactly one encoding.
package enum Base64URL {
    private static func encodedCount(_ count: Int) -> Int { (count * 4 + 2) / 3 }

    package static func encode(_ bytes: [UInt8]) -> String {
        let count = encodedCount(bytes.count)
        return String(unsafeUninitializedCapacity: count) { text in
            bytes.withUnsafeBytes {
                encode($0, into: UnsafeMutableRawBufferPointer(start: text.baseAddress, count: count))
            }
            return count
        }
    }

    package static func decode(_ text: RawSpan) -> [UInt8]? { text.withUnsafeBytes { Base64Alphabet.url.decode($0) } }

    /// Encodes a secret into `text`, which must have one byte for every six bits of input, rounded up.
    package static func encode(_ bytes: UnsafeRawBufferPointer, into text: UnsafeMutableRawBufferPointer) {
        precondition(text.count == encodedCount(bytes.count), "the size was computed from the same count")
        Base64Alphabet.url.encode(bytes, into: text)
    }

    /// Decodes a secret into `bytes`.
    ///
    /// - Returns: Whether the text is valid and decodes to exactly `bytes.count` bytes.
    package static func decode(_ text: UnsafeRawBufferPointer, into bytes: UnsafeMutableRawBufferPointer) -> Bool {
        text.count == encodedCount(bytes.count) && Base64Alphabet.url.decode(text, into: bytes)
    }
}
