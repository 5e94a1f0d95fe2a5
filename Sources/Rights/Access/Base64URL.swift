/// Base64 as tokens have it: the alphabet that needs no escaping in a URL, and no padding (RFC 4648, section 5; RFC 7515, section 2).
package enum Base64URL {
    private static let alphabet: StaticString = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

    package static func encode(_ bytes: [UInt8]) -> String {
        let count = (bytes.count * 4 + 2) / 3
        return String(unsafeUninitializedCapacity: count) { text in
            var (bits, bitCount, written) = (UInt32(0), 0, 0)
            func write(_ value: UInt32) {
                text[written] = alphabet.utf8Start[Int(value & 0x3f)]
                written += 1
            }
            for byte in bytes {
                bits = bits << 8 | UInt32(byte)
                bitCount += 8
                while bitCount >= 6 {
                    bitCount -= 6
                    write(bits >> UInt32(bitCount))
                }
            }
            if bitCount > 0 { write(bits << UInt32(6 - bitCount)) }
            return written
        }
    }

    /// Nil for other characters, and for text that ``encode(_:)`` would write in another way: nothing has two spellings.
    static func decode(_ text: RawSpan) -> [UInt8]? {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(text.byteCount * 3 / 4)
        var (bits, bitCount) = (UInt32(0), 0)
        for i in 0..<text.byteCount {
            guard let value = value(of: text.byte(at: i)) else { return nil }
            bits = bits << 6 | UInt32(value)
            bitCount += 6
            guard bitCount >= 8 else { continue }
            bitCount -= 8
            bytes.append(UInt8(truncatingIfNeeded: bits >> UInt32(bitCount)))
        }
        // Less than a character is left over, and nothing is in it.
        guard bitCount < 6, bits & (1 << UInt32(bitCount) - 1) == 0 else { return nil }
        return bytes
    }

    private static func value(of character: UInt8) -> UInt8? {
        switch character {
        case UInt8(ascii: "A")...UInt8(ascii: "Z"): character - UInt8(ascii: "A")
        case UInt8(ascii: "a")...UInt8(ascii: "z"): character - UInt8(ascii: "a") + 26
        case UInt8(ascii: "0")...UInt8(ascii: "9"): character - UInt8(ascii: "0") + 52
        case UInt8(ascii: "-"): 62
        case UInt8(ascii: "_"): 63
        default: nil
        }
    }
}
