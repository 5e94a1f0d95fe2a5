/// A name in the form used as a row key and as a pagination position. Lists are ordered by it.
struct SortKey: Hashable, Comparable, Sendable {
    /// Maximum length, which is as much as fits into the longest marker that IAM's API model allows.
    static let byteCountMax = 180
    private static let checksumDigits = 16

    let text: String

    /// - Parameter name: If too long, it is truncated and a checksum of the full name is appended.
    init(_ name: String) {
        guard name.utf8.count > Self.byteCountMax else {
            text = name
            return
        }
        var remainingByteCount = Self.byteCountMax - Self.checksumDigits
        let truncated = name.unicodeScalars.prefix { scalar in
            remainingByteCount -= UTF8.width(scalar)
            return remainingByteCount >= 0
        }
        let digits = String(name.utf8.checksum, radix: 16)
        text = String(truncated) + String(repeating: "0", count: Self.checksumDigits - digits.utf8.count) + digits
    }

    /// Creates the key for a case-insensitive name. Such names are ASCII.
    init(ignoringCase name: String) { self.init(name.asciiLowercased) }

    static func < (left: SortKey, right: SortKey) -> Bool { left.text < right.text }
}

extension String {
    /// The string with its ASCII letters in lower case.
    package var asciiLowercased: String {
        let capitals = UInt8(ascii: "A")...UInt8(ascii: "Z")
        guard utf8.contains(where: capitals.contains) else { return self }
        return String(decoding: utf8.map { capitals.contains($0) ? $0 | 0x20 : $0 }, as: UTF8.self)
    }
}

extension Sequence<UInt8> {
    /// FNV-1a, which detects accidental changes but not forgeries.
    var checksum: UInt64 { reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 } }
}
