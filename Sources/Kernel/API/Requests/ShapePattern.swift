/// A `pattern` constraint from AWS's model: its text, for error messages, and a hand-written matcher. The whole value
/// must match, as in Java.
package struct ShapePattern: Sendable {
    /// The pattern as AWS prints it.
    package let text: String
    private let match: @Sendable (UnsafeRawBufferPointer) -> Bool

    package init(_ text: String, _ match: @escaping @Sendable (UnsafeRawBufferPointer) -> Bool) {
        self.text = text
        self.match = match
    }

    /// Matches one or more characters from `set`, or also the empty string if `allowsEmpty`.
    package init(_ text: String, of set: ASCIICharacterSet, allowsEmpty: Bool = false) {
        self.init(text) { bytes in (allowsEmpty || !bytes.isEmpty) && bytes.allSatisfy(set.contains) }
    }

    func matches(_ bytes: UnsafeRawBufferPointer) -> Bool { match(bytes) }

    func matches(_ text: String.UTF8View) -> Bool {
        // Native strings, which include all that the JSON reader creates, expose their bytes without a copy.
        text.withContiguousStorageIfAvailable { match(UnsafeRawBufferPointer($0)) }
            ?? Array(text).withUnsafeBytes { match($0) }
    }
}

/// A set of ASCII characters, stored as a bitmap. It never contains a byte of a multi-byte UTF-8 sequence.
package struct ASCIICharacterSet: Sendable {
    private var low: UInt64 = 0
    private var high: UInt64 = 0

    package init(_ characters: String) {
        for byte in characters.utf8 { insert(byte) }
    }

    mutating func insert(_ byte: UInt8) {
        precondition(byte < 128, "the set holds ASCII only")
        if byte < 64 { low |= 1 << UInt64(byte) } else { high |= 1 << UInt64(byte - 64) }
    }

    package func contains(_ byte: UInt8) -> Bool {
        guard byte < 128 else { return false }
        return byte < 64 ? low >> UInt64(byte) & 1 == 1 : high >> UInt64(byte - 64) & 1 == 1
    }

    package static let lowercase = "abcdefghijklmnopqrstuvwxyz"
    static let uppercase = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
    package static let digits = "0123456789"
    package static let alphanumerics = lowercase + uppercase + digits
}
