/// Base64 with the standard alphabet and padding (RFC 4648, section 4). Suitable for secrets: it uses no lookup tables,
/// and the functions that work on caller-provided memory make no intermediate copies.
package enum Base64 {
    /// Length of the text for `count` bytes.
    package static func encodedCount(_ count: Int) -> Int { (count + 2) / 3 * 4 }

    /// Encodes `bytes` into exactly ``encodedCount(_:)`` bytes of output.
    package static func encode(_ bytes: UnsafeRawBufferPointer, into output: UnsafeMutableRawBufferPointer) {
        precondition(output.count == encodedCount(bytes.count), "the size was computed from the same count")
        Base64Alphabet.standard.encode(bytes, into: output)
    }

    /// Returns the decoded size in bytes, or nil if the text has an invalid length.
    package static func decodedCount(of text: UnsafeRawBufferPointer) -> Int? {
        digits(of: text).map { Base64Alphabet.byteCount(digitCount: $0.count) }
    }

    /// Decodes strictly: requires full padding, no whitespace, and unused trailing bits set to zero.
    ///
    /// - Parameter output: Has room for ``decodedCount(of:)`` bytes.
    /// - Returns: Whether the text is valid.
    package static func decode(_ text: UnsafeRawBufferPointer, into output: UnsafeMutableRawBufferPointer) -> Bool {
        digits(of: text).map { Base64Alphabet.standard.decode($0, into: output) } ?? false
    }

    /// Decodes strictly, writing the result over the start of the input.
    ///
    /// - Returns: The number of bytes; nil when the text is not base64.
    package static func decodeInPlace(_ memory: UnsafeMutableRawBufferPointer) -> Int? {
        let text = UnsafeRawBufferPointer(memory)
        guard let count = decodedCount(of: text), decode(text, into: memory) else { return nil }
        return count
    }

    /// Decodes non-secret text, allowing the last digit to have unused bits set.
    package static func decodeIgnoringSpareBits(_ text: String) -> [UInt8]? {
        Array(text.utf8).withUnsafeBytes {
            digits(of: $0).flatMap { Base64Alphabet.standard.decode($0, ignoresSpareBits: true) }
        }
    }

    /// Returns the text without its padding, or nil if its length is not a multiple of four.
    private static func digits(of text: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        guard text.count.isMultiple(of: 4) else { return nil }
        let padding = Base64Alphabet.padding
        let paddingCount = text.last != padding ? 0 : text[text.count - 2] != padding ? 1 : 2
        return UnsafeRawBufferPointer(rebasing: text[..<(text.count - paddingCount)])
    }
}
