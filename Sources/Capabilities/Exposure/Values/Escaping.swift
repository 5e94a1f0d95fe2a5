internal import Crypto
internal import Encodings
internal import ValueScanning

/// A way to escape characters. Decoding keeps whatever is not a valid escape, since a value may mix several formats.
enum Escaping: CaseIterable {
    /// URLs. Also turns CRLF into LF.
    case percent
    /// Query strings, which also have `+` for a space.
    case form
    case xml
    /// A quote within a shell's single quotes.
    case shell
    /// JSON, YAML, TOML, Java's properties, and a shell's double quotes.
    case backslash
    /// SQL, CSV, and YAML's single quotes.
    case doubledQuote
    /// Compose, Make and systemd.
    case doubledDollar

    private enum Replacement {
        case byte(UInt8)
        case scalar(Unicode.Scalar)
    }

    /// `length` is that of the escape sequence, which is never shorter than its replacement.
    private typealias Escape = (replacement: Replacement, length: Int)
    private typealias Bytes = Slice<UnsafeRawBufferPointer>

    private static let entities: [(String, Unicode.Scalar)] = [
        ("&amp;", "&"), ("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&apos;", "'"),
    ]
    private static let controls: [Unicode.Scalar: UInt8] = ["b": 8, "t": 9, "n": 10, "f": 12, "r": 13]

    /// - Returns: Nil if the text has no such escape.
    func decode(_ text: SecretBytes) -> SecretBytes? {
        let (first, second) = (UInt8(ascii: leadingCharacters.0), UInt8(ascii: leadingCharacters.1))
        guard text.contains(byte: first) || self != .form && text.contains(byte: second) else { return nil }
        let decoded = text.rewritten { input, output in
            var index = 0
            while index < input.count {
                let byte = input[index]
                let escape = byte == first || byte == second ? escape(atStartOf: input[index...]) : nil
                switch escape?.replacement {
                case nil: output.append(byte)
                case .byte(let byte): output.append(byte)
                case .scalar(let scalar): UTF8.encode(scalar) { output.append($0) }
                }
                index += escape?.length ?? 1
            }
        }
        return decoded.hasSameBytes(as: text) ? nil : decoded
    }

    private var leadingCharacters: (Unicode.Scalar, Unicode.Scalar) {
        switch self {
        case .percent: ("%", "\r")
        case .form: ("+", "%")
        case .xml: ("&", "&")
        case .shell: ("'", "'")
        case .backslash: ("\\", "\\")
        case .doubledDollar: ("$", "$")
        case .doubledQuote: ("'", "\"")
        }
    }

    private func escape(atStartOf bytes: Bytes) -> Escape? {
        let first = bytes[bytes.startIndex]
        switch self {
        case .percent, .form:
            if first == UInt8(ascii: "+") { return (.scalar(" "), 1) }
            if first == UInt8(ascii: "\r") { return bytes.starts(with: "\r\n".utf8) ? (.scalar("\n"), 2) : nil }
            return Self.number(bytes.dropFirst(), digitCount: 2).map { (.byte(UInt8($0)), 3) }
        case .xml: return Self.entity(atStartOf: bytes)
        case .shell:
            return [#"'\''"#, #"'"'"'"#].first { bytes.starts(with: $0.utf8) }.map { (.byte(first), $0.utf8.count) }
        case .backslash: return Self.backslashEscape(atStartOf: bytes)
        case .doubledQuote, .doubledDollar: return bytes.dropFirst().first == first ? (.byte(first), 2) : nil
        }
    }

    private static func entity(atStartOf bytes: Bytes) -> Escape? {
        guard bytes.starts(with: "&#".utf8) else {
            return entities.first { bytes.starts(with: $0.0.utf8) }.map { (.scalar($1), $0.utf8.count) }
        }
        let isHex = bytes.starts(with: "&#x".utf8)
        let digits = bytes.dropFirst(isHex ? 3 : 2).prefix(8)
        guard let end = digits.firstIndex(of: UInt8(ascii: ";")),
            let code = number(digits, digitCount: end - digits.startIndex, radix: isHex ? 16 : 10)
        else { return nil }
        return Unicode.Scalar(code).map { (.scalar($0), end + 1 - bytes.startIndex) }
    }

    private static func backslashEscape(atStartOf bytes: Bytes) -> Escape? {
        guard let next = bytes.dropFirst().first else { return nil }
        guard next.isASCIIAlphanumeric else { return (.byte(next), 2) }
        let letter = Unicode.Scalar(next)
        if let control = controls[letter] { return (.byte(control), 2) }
        let digitCount = letter == "x" ? 2 : letter == "u" ? 4 : letter == "U" ? 8 : 0
        guard let code = number(bytes.dropFirst(2), digitCount: digitCount) else { return nil }
        if let scalar = Unicode.Scalar(code) { return (.scalar(scalar), 2 + digitCount) }
        guard (0xD800..<0xDC00).contains(code), bytes.dropFirst(6).starts(with: #"\u"#.utf8),
            let low = number(bytes.dropFirst(8), digitCount: 4), (0xDC00..<0xE000).contains(low)
        else { return nil }
        return Unicode.Scalar(0x10000 + (code - 0xD800) << 10 + (low - 0xDC00)).map { (.scalar($0), 12) }
    }

    private static func number(_ bytes: Bytes, digitCount: Int, radix: UInt32 = 16) -> UInt32? {
        guard digitCount > 0, bytes.count >= digitCount else { return nil }
        var number: UInt32 = 0
        for byte in bytes.prefix(digitCount) {
            guard let digit = PercentEncoding.value(of: byte), digit < radix else { return nil }
            number = number * radix + UInt32(digit)
        }
        return number
    }
}
