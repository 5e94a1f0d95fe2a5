/// Percent encoding (RFC 3986, section 2.1), with the upper-case digits that SigV4 requires.
package enum PercentEncoding {
    private static let hexDigits: StaticString = "0123456789ABCDEF"
    fileprivate static let percent = UInt8(ascii: "%")

    /// Appends `byte`, encoded unless it is unreserved.
    package static func append(_ byte: UInt8, to text: inout [UInt8]) {
        guard !isUnreserved(byte) else { return text.append(byte) }
        text.append(percent)
        text.append(hexDigits.utf8Start[Int(byte >> 4)])
        text.append(hexDigits.utf8Start[Int(byte & 0xf)])
    }

    /// The value of a hexadecimal digit of either case.
    package static func value(of digit: UInt8) -> UInt8? {
        switch digit {
        case UInt8(ascii: "0")...UInt8(ascii: "9"): digit - UInt8(ascii: "0")
        case UInt8(ascii: "A")...UInt8(ascii: "F"): digit - UInt8(ascii: "A") + 10
        case UInt8(ascii: "a")...UInt8(ascii: "f"): digit - UInt8(ascii: "a") + 10
        default: nil
        }
    }

    /// `A-Z a-z 0-9 - _ . ~` (RFC 3986, section 2.3).
    private static func isUnreserved(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "-"), UInt8(ascii: "_"), UInt8(ascii: "."), UInt8(ascii: "~"): true
        default: byte.isASCIIAlphanumeric
        }
    }
}

extension StringProtocol {
    /// The string encoded for a form or URL component: every byte except unreserved characters is escaped.
    package var percentEncoded: String {
        var text: [UInt8] = []
        for byte in utf8 { PercentEncoding.append(byte, to: &text) }
        return String(decoding: text, as: UTF8.self)
    }

    /// The decoded bytes of a URL component. A `%` that is not followed by two hexadecimal digits is kept literally.
    package var percentDecoded: [UInt8] {
        var rest = Array(utf8)[...]
        var bytes = [UInt8]()
        while let byte = rest.popFirst() {
            let digits = byte == PercentEncoding.percent ? rest.prefix(2).compactMap(PercentEncoding.value) : []
            bytes.append(digits.count == 2 ? digits[0] << 4 | digits[1] : byte)
            if digits.count == 2 { rest = rest.dropFirst(2) }
        }
        return bytes
    }
}
