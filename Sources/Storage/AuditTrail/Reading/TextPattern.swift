/// A glob pattern in which `*` matches any bytes and `?` matches one byte.
package struct TextPattern: Codable, Sendable {
    private let bytes: [UInt8]
    /// Applies to ASCII letters only.
    private let ignoresCase: Bool

    package init(_ text: String, ignoresCase: Bool = false) {
        bytes = ignoresCase ? text.utf8.map(Self.lowercased) : Array(text.utf8)
        self.ignoresCase = ignoresCase
    }

    package static func hasWildcard(_ text: String) -> Bool {
        text.utf8.contains { $0 == UInt8(ascii: "*") || $0 == UInt8(ascii: "?") }
    }

    package func matches(_ text: String) -> Bool { Array(text.utf8).withUnsafeBytes(matches) }

    /// Backtracks only to the last `*`, so the number of steps is at most the product of the two lengths.
    func matches(_ text: UnsafeRawBufferPointer) -> Bool {
        var patternIndex = 0
        var position = 0
        var star: (next: Int, position: Int)?
        while position < text.count {
            let byte = ignoresCase ? Self.lowercased(text[position]) : text[position]
            if patternIndex < bytes.count, bytes[patternIndex] == UInt8(ascii: "*") {
                patternIndex += 1
                star = (patternIndex, position)
            } else if patternIndex < bytes.count,
                bytes[patternIndex] == byte || bytes[patternIndex] == UInt8(ascii: "?")
            {
                patternIndex += 1
                position += 1
            } else if let last = star {
                patternIndex = last.next
                position = last.position + 1
                star = (patternIndex, position)
            } else {
                return false
            }
        }
        return bytes[patternIndex...].allSatisfy { $0 == UInt8(ascii: "*") }
    }

    private static func lowercased(_ byte: UInt8) -> UInt8 {
        (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(byte) ? byte | 0x20 : byte
    }
}
