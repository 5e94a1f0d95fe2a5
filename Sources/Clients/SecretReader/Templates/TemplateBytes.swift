/// Character classes for the bytes of a template.
extension UInt8 {
    var isBlank: Bool { self == 0x20 || self == 0x09 }
    var isWhitespace: Bool { isBlank || self == 0x0A || self == 0x0D }
    var isLetter: Bool { self | 0x20 >= 0x61 && self | 0x20 <= 0x7A }
    /// An ASCII letter, a digit or an underscore.
    var isWordCharacter: Bool { isLetter || (self >= 0x30 && self <= 0x39) || self == 0x5F }

    func isOne(of characters: StaticString) -> Bool { characters.withUTF8Buffer { $0.contains(self) } }

    /// Lets the scanners write `byte == "#"` and `case "#"`.
    static func == (byte: UInt8, character: Unicode.Scalar) -> Bool { UInt32(byte) == character.value }
    static func != (byte: UInt8, character: Unicode.Scalar) -> Bool { UInt32(byte) != character.value }
    static func ~= (character: Unicode.Scalar, byte: UInt8) -> Bool { byte == character }
}

extension ArraySlice<UInt8> {
    var lines: [ArraySlice<UInt8>] { split(separator: UInt8(ascii: "\n")) }

    func starts(with character: Unicode.Scalar) -> Bool { first.map { $0 == character } ?? false }
}
