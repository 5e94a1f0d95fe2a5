import Encodings
import Testing

struct HexTests {
    @Test func `each byte has two lower-case digits`() {
        #expect(Hex.encode([0x00, 0x0A, 0xF0, 0xFF]) == "000af0ff")
        #expect(Hex.encode([]).isEmpty)
    }
}
