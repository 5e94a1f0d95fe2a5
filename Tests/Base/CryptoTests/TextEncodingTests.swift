import Testing

@testable import Crypto

@Suite("Text file encodings")
struct TextEncodingTests {
    private static let text = "listen: a\r\n"
    static let saved: [[UInt8]] = [
        Array(text.utf8), [0xEF, 0xBB, 0xBF] + text.utf8,
        [0xFF, 0xFE] + text.utf8.flatMap { [$0, 0] }, [0xFE, 0xFF] + text.utf8.flatMap { [0, $0] },
        text.utf8.flatMap { [$0, 0] }, text.utf8.flatMap { [0, $0] },
    ]

    @Test("UTF-8 and UTF-16 are read with or without a byte order mark", arguments: saved)
    func forms(bytes: [UInt8]) {
        #expect(bytes.withUnsafeBytes { TextEncoding.text($0) } == Self.text)
        let secret = TextEncoding.ascii(SecretBytes(copying: bytes.span.bytes))
        #expect(secret.withUnsafeBytes { Array($0) } == Array(Self.text.utf8))
    }

    @Test("non-ASCII characters are kept, and invalid text is detected")
    func others() {
        #expect(([0xFF, 0xFE, 0xFC, 0x00] as [UInt8]).withUnsafeBytes { TextEncoding.text($0) } == "\u{FC}")
        #expect([UInt8]().withUnsafeBytes { TextEncoding.text($0) }?.isEmpty == true)
        for bytes in [[0xFC, 0x62], [0xFF, 0xFE, 0x61], [0xFF, 0xFE, 0x00, 0xD8]] as [[UInt8]] {
            #expect(bytes.withUnsafeBytes { TextEncoding.text($0) } == nil)
            #expect(TextEncoding.ascii(SecretBytes(copying: bytes.span.bytes)).withUnsafeBytes { Array($0) } == bytes)
        }
    }
}
