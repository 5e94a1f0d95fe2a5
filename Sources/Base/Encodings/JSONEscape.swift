/// The escapes that JSON requires (RFC 8259, section 7): quotation mark, backslash and control characters. Everything else, also U+2028,
/// goes out as it is.
package enum JSONEscape {
    /// Whether `text` has a byte that must be escaped. Looks at sixteen bytes at once.
    package static func isNeeded(in text: UnsafeRawBufferPointer) -> Bool {
        var found = SIMDMask<SIMD16<Int8>>(repeating: false)
        var offset = 0
        while offset + 16 <= text.count {
            let bytes = text.loadUnaligned(fromByteOffset: offset, as: SIMD16<UInt8>.self)
            found .|= (bytes .< SIMD16(repeating: 0x20)) .| (bytes .== SIMD16(repeating: UInt8(ascii: "\"")))
            found .|= bytes .== SIMD16(repeating: UInt8(ascii: "\\"))
            offset += 16
        }
        if any(found) { return true }
        while offset < text.count {
            if isEscaped(text[offset]) { return true }
            offset += 1
        }
        return false
    }

    /// Length of `text` after escaping, in bytes.
    package static func escapedCount(_ text: UnsafeRawBufferPointer) -> Int {
        var count = text.count
        guard isNeeded(in: text) else { return count }
        for byte in text where isEscaped(byte) { count += shortEscape(byte) == nil ? 5 : 1 }
        return count
    }

    /// Appends `text`, run by run of bytes that need no escape.
    package static func append(_ text: UnsafeRawBufferPointer, to cursor: inout ByteCursor) {
        guard isNeeded(in: text) else { return cursor.append(text) }
        var start = 0
        for index in text.indices where isEscaped(text[index]) {
            cursor.append(UnsafeRawBufferPointer(rebasing: text[start..<index]))
            start = index + 1
            cursor.append(UInt8(ascii: "\\"))
            if let letter = shortEscape(text[index]) {
                cursor.append(letter)
            } else {
                cursor.append("u00")
                cursor.append(hexDigit(text[index] >> 4))
                cursor.append(hexDigit(text[index] & 0xF))
            }
        }
        cursor.append(UnsafeRawBufferPointer(rebasing: text[start...]))
    }

    /// `text` for the inside of a string, with control characters by their numbers (`\u000a`) and not by letters. Not for secrets.
    ///
    /// - Parameter isControl: Which characters count as such; at least those that JSON requires.
    package static func escaped(_ text: String, isControl: (Unicode.Scalar) -> Bool = { $0.value < 0x20 }) -> String {
        var result = ""
        for scalar in text.unicodeScalars {
            if scalar == "\"" || scalar == "\\" { result += "\\" }
            if isControl(scalar) { result += byNumber(scalar) } else { result.unicodeScalars.append(scalar) }
        }
        return result
    }

    /// `\u001b`; two of them for a character beyond the Basic Multilingual Plane.
    package static func byNumber(_ scalar: Unicode.Scalar) -> String {
        scalar.utf16.map { "\\u" + ("000" + String($0, radix: 16)).suffix(4) }.joined()
    }

    private static func isEscaped(_ byte: UInt8) -> Bool {
        byte < 0x20 || byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "\\")
    }

    private static func shortEscape(_ byte: UInt8) -> UInt8? {
        switch byte {
        case UInt8(ascii: "\""), UInt8(ascii: "\\"): byte
        case 0x08: UInt8(ascii: "b")
        case 0x09: UInt8(ascii: "t")
        case 0x0A: UInt8(ascii: "n")
        case 0x0C: UInt8(ascii: "f")
        case 0x0D: UInt8(ascii: "r")
        default: nil
        }
    }

    private static func hexDigit(_ nibble: UInt8) -> UInt8 { nibble < 10 ? nibble + UInt8(ascii: "0") : nibble - 10 + UInt8(ascii: "a") }
}
