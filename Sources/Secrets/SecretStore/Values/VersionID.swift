import ByteCodec
import OpenSSL

/// The id of a version: the `ClientRequestToken` that made it, verbatim. Any text; nearly always a UUID, whose bits take no allocation.
package struct VersionID: ByteExactText {
    private enum Content: Sendable {
        /// Written with hyphens and in lower case.
        case uuid(UInt64, UInt64)
        case text(String)
    }

    private let content: Content

    package init(_ text: String) {
        var text = text
        self = text.withUTF8 { VersionID(uuid: UnsafeRawBufferPointer($0)) } ?? VersionID(content: .text(text))
    }

    private init(content: Content) { self.content = content }

    package var rawValue: String {
        switch content {
        case .text(let text): text
        case .uuid: withUTF8 { $0.withUnsafeBytes { String(decoding: $0, as: UTF8.self) } }
        }
    }

    /// Lends the bytes of the text.
    func withUTF8<Result>(_ body: (RawSpan) -> Result) -> Result {
        switch content {
        case .text(let text): return body(text.utf8.span.bytes)
        case .uuid(let high, let low):
            var text = InlineArray<36, UInt8>(repeating: UInt8(ascii: "-"))
            for digit in 0..<32 {
                let nibble = UInt8((digit < 16 ? high >> (60 - 4 * digit) : low >> (124 - 4 * digit)) & 0xF)
                text[Self.place(ofDigit: digit)] = nibble < 10 ? UInt8(ascii: "0") + nibble : UInt8(ascii: "a") + nibble - 10
            }
            return body(text.span.bytes)
        }
    }

    // MARK: UUIDs

    package init(high: UInt64, low: UInt64) { content = .uuid(high, low) }

    /// A UUID of version 4 (RFC 9562, section 5.4).
    package static func random() -> VersionID {
        let bits = SecureRandom.identifier()
        return VersionID(high: bits.high & ~0xF000 | 0x4000, low: bits.low >> 2 | 1 << 63)
    }

    /// - Returns: Nil if these bytes are no UUID, or one that is written in another way.
    init?(uuid text: UnsafeRawBufferPointer) {
        guard text.count == 36, [8, 13, 18, 23].allSatisfy({ text[$0] == UInt8(ascii: "-") }) else { return nil }
        var words: (high: UInt64, low: UInt64) = (0, 0)
        for digit in 0..<32 {
            let nibble: UInt8
            switch text[Self.place(ofDigit: digit)] {
            case let byte where byte >= UInt8(ascii: "0") && byte <= UInt8(ascii: "9"): nibble = byte - UInt8(ascii: "0")
            case let byte where byte >= UInt8(ascii: "a") && byte <= UInt8(ascii: "f"): nibble = byte - UInt8(ascii: "a") + 10
            default: return nil
            }
            if digit < 16 { words.high = words.high << 4 | UInt64(nibble) } else { words.low = words.low << 4 | UInt64(nibble) }
        }
        content = .uuid(words.high, words.low)
    }

    /// Hyphens stand behind 8, 12, 16 and 20 digits.
    private static func place(ofDigit digit: Int) -> Int { digit + min(max(digit - 4, 0) / 4, 4) }

    // MARK: Comparison

    package static func == (a: Self, b: Self) -> Bool {
        switch (a.content, b.content) {
        case (.uuid(let aHigh, let aLow), .uuid(let bHigh, let bLow)): aHigh == bHigh && aLow == bLow
        case (.text(let a), .text(let b)): a.utf8.elementsEqual(b.utf8)
        default: false
        }
    }

    package func hash(into hasher: inout Hasher) { withUTF8 { $0.withUnsafeBytes { hasher.combine(bytes: $0) } } }
}

extension ByteWriter {
    mutating func write(_ id: VersionID) { id.withUTF8 { write(field: $0) } }
}

extension ByteReader {
    mutating func versionID() throws(DecodingFailure) -> VersionID {
        var ahead = self
        if let id = VersionID(uuid: try ahead.take(try ahead.count(max: Limits.versionIDBytesMax))) {
            self = ahead
            return id
        }
        return VersionID(try text(max: Limits.versionIDBytesMax))
    }
}
