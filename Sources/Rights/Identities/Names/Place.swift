/// A name as the key of a row, and as the place in a list where a page ends. Lists are in the order of their places.
struct Place: Hashable, Comparable, Sendable {
    /// Longest place, in bytes. The largest marker that IAM's model allows holds no more.
    static let byteCountMax = 180
    private static let checksumDigits = 16

    let text: String

    /// - Parameter name: Of a longer one stays the beginning, with a checksum of the whole.
    init(_ name: String) {
        guard name.utf8.count > Self.byteCountMax else {
            text = name
            return
        }
        var room = Self.byteCountMax - Self.checksumDigits
        let beginning = name.unicodeScalars.prefix { scalar in
            room -= UTF8.width(scalar)
            return room >= 0
        }
        let digits = String(name.utf8.checksum, radix: 16)
        text = String(beginning) + String(repeating: "0", count: Self.checksumDigits - digits.utf8.count) + digits
    }

    /// Of a name whose case does not count. Such names are ASCII.
    init(ignoringCase name: String) { self.init(name.foldingCase) }

    static func < (left: Place, right: Place) -> Bool { left.text < right.text }
}

extension String {
    /// With ASCII letters in lower case.
    var foldingCase: String {
        let capitals = UInt8(ascii: "A")...UInt8(ascii: "Z")
        guard utf8.contains(where: capitals.contains) else { return self }
        return String(decoding: utf8.map { capitals.contains($0) ? $0 | 0x20 : $0 }, as: UTF8.self)
    }
}

extension Sequence<UInt8> {
    /// FNV-1a: tells slips apart, not forgeries.
    var checksum: UInt64 { reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 } }
}
