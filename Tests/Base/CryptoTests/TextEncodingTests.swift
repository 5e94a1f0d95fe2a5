import Testing

@testable import Crypto

@Suite("Text file encodings")
struct TextEncodingTests {
    private static let text = "friendlyName: Müller 😀\r\n"
    private static let bigEndian: [UInt8] = text.utf16.flatMap { unit -> [UInt8] in
        [UInt8(unit >> 8), UInt8(truncatingIfNeeded: unit)]
    }
    private static let littleEndian: [UInt8] = text.utf16.flatMap { unit -> [UInt8] in
        [UInt8(truncatingIfNeeded: unit), UInt8(unit >> 8)]
    }

    private func secret(_ bytes: [UInt8]) -> SecretBytes { bytes.withUnsafeBytes { SecretBytes(copying: $0) } }

    @Test("UTF-8 is read with or without a byte order mark, and UTF-16 with one")
    func marks() throws {
        let utf8 = Array(Self.text.utf8)
        let marks: [[UInt8]] = [[], [0xEF, 0xBB, 0xBF], [0xFE, 0xFF], [0xFF, 0xFE]]
        for (mark, body) in zip(marks, [utf8, utf8, Self.bigEndian, Self.littleEndian]) {
            let decoded = try TextEncoding.decode(secret(mark + body))
            let empty = try TextEncoding.decode(secret(mark))
            #expect(decoded.unwipedString == Self.text && empty.count == 0)
        }
    }

    @Test("zero bytes are refused by name", arguments: [false, true])
    func zeroBytes(repairing: Bool) {
        let utf32: [UInt8] = [0xFF, 0xFE, 0, 0, 0x61, 0, 0, 0]
        for bytes in [Self.bigEndian, Self.littleEndian, utf32, Array("A=b\0".utf8)] {
            let content = secret(bytes)
            #expect(throws: TextEncoding.Failure.zeroBytes) { try TextEncoding.decode(content, repairing: repairing) }
        }
    }

    @Test("invalid text is refused, or repaired on request")
    func invalidText() throws {
        let cases: [([UInt8], String)] = [
            ([0xFC, 0x62], "\u{FFFD}b"), ([0xFF, 0xFE, 0x61, 0x00, 0x0A], "a"), ([0xFF, 0xFE, 0x00, 0xD8], "\u{FFFD}"),
        ]
        for (bytes, expected) in cases {
            let content = secret(bytes)
            #expect(throws: TextEncoding.Failure.invalid) { try TextEncoding.decode(content) }
            let repaired = try TextEncoding.decode(content, repairing: true)
            #expect(repaired.unwipedString == expected)
        }
    }

    @Test("a guess recognizes UTF-16 without a byte order mark")
    func guess() {
        for content in [secret(Self.bigEndian), secret(Self.littleEndian), SecretBytes(utf8: Self.text)] {
            #expect(TextEncoding(guessing: content).convert(content)?.unwipedString == Self.text)
        }
    }
}
