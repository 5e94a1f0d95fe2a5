/// Converts Base64 digits with arithmetic instead of tables, so that cache access patterns do not depend on a secret.
enum Base64Alphabet {
    /// RFC 4648, section 4.
    case standard
    /// RFC 4648, section 5.
    case url

    static let padding = UInt8(ascii: "=")

    /// The digits for 62 and 63, in which the alphabets differ.
    private var lastDigits: (UInt32, UInt32) { self == .standard ? (43, 47) : (45, 95) }

    /// Fills `output` with the digits for `bytes`, followed by padding if there is room.
    func encode(_ bytes: UnsafeRawBufferPointer, into output: UnsafeMutableRawBufferPointer) {
        var written = 0
        for start in stride(from: 0, to: bytes.count, by: 3) {
            let count = min(3, bytes.count - start)
            var group: UInt32 = 0
            for index in 0..<3 { group = group << 8 | (index < count ? UInt32(bytes[start + index]) : 0) }
            for index in 0..<4 where written < output.count {
                output[written] = index <= count ? digit(of: group >> UInt32(18 - 6 * index) & 63) : Self.padding
                written += 1
            }
        }
    }

    /// The number of bytes that `digitCount` digits decode to.
    static func byteCount(digitCount: Int) -> Int { digitCount * 3 / 4 }

    /// Decodes unpadded digits into the start of `output`, which may be the same memory as the input: each group is
    /// read before its bytes are written, and writes never overtake reads.
    ///
    /// - Parameter ignoresSpareBits: Whether the last digit may have unused bits set, which gives the same bytes
    ///   several encodings.
    /// - Returns: Whether the text is valid.
    func decode(
        _ digits: UnsafeRawBufferPointer, into output: UnsafeMutableRawBufferPointer, ignoresSpareBits: Bool = false
    ) -> Bool {
        precondition(
            output.count >= Self.byteCount(digitCount: digits.count), "the size was computed from the same count")
        guard digits.count % 4 != 1 else { return false }
        var written = 0
        var invalidBits: UInt32 = 0
        var spareBits: UInt8 = 0
        for start in stride(from: 0, to: digits.count, by: 4) {
            let count = min(4, digits.count - start)
            var group: UInt32 = 0
            for index in 0..<4 {
                let value = index < count ? value(of: digits[start + index]) : 0
                invalidBits |= value & ~63
                group = group << 6 | value & 63
            }
            for index in 0..<3 {
                let byte = UInt8(truncatingIfNeeded: group >> UInt32(16 - 8 * index))
                if index < count - 1 {
                    output[written] = byte
                    written += 1
                } else {
                    spareBits |= byte
                }
            }
        }
        return invalidBits == 0 && (ignoresSpareBits || spareBits == 0)
    }

    /// Decodes into an array. Returns nil if the text is invalid.
    func decode(_ digits: UnsafeRawBufferPointer, ignoresSpareBits: Bool = false) -> [UInt8]? {
        var bytes = [UInt8](repeating: 0, count: Self.byteCount(digitCount: digits.count))
        let isValid = bytes.withUnsafeMutableBytes { decode(digits, into: $0, ignoresSpareBits: ignoresSpareBits) }
        return isValid ? bytes : nil
    }

    /// Returns a digit's value, or all ones for an invalid digit. Combines masks, of which at most one is non-zero.
    private func value(of digit: UInt8) -> UInt32 {
        let character = UInt32(digit)
        func rangeMask(_ first: UInt32, _ last: UInt32) -> UInt32 {
            // All ones if first <= character <= last, since neither difference is negative then.
            ((character &- first) | (last &- character)) >> 31 &- 1
        }
        let (digit62, digit63) = lastDigits
        let upper = rangeMask(65, 90), lower = rangeMask(97, 122), number = rangeMask(48, 57),
            is62 = rangeMask(digit62, digit62),
            is63 = rangeMask(digit63, digit63)
        let value =
            upper & (character &- 65) | lower & (character &- 71) | number & (character &+ 4) | is62 & 62 | is63 & 63
        return value | ~(upper | lower | number | is62 | is63)
    }

    /// The digit for a value below 64: a base character plus corrections for each range that the value has passed.
    private func digit(of value: UInt32) -> UInt8 {
        func atLeastMask(_ bound: UInt32) -> UInt32 { (value &- bound) >> 31 &- 1 }
        let (digit62, digit63) = lastDigits
        let alphanumeric = value &+ 65 &+ (atLeastMask(26) & 6) &- (atLeastMask(52) & 75)
        let character =
            alphanumeric &+ (atLeastMask(62) & (digit62 &- 58)) &+ (atLeastMask(63) & (digit63 &- digit62 &- 1))
        return UInt8(truncatingIfNeeded: character)
    }
}
