internal import CommandLine
internal import Crypto
internal import Encodings

/// Escapes or encodes a value so that a parser of the target format reads it back unchanged, as a single value.
enum TemplateFilter: String, CaseIterable, Sendable {
    case json, yaml, url, shell, base64

    static func read(_ name: String) throws(InvalidValue) -> TemplateFilter {
        guard let filter = TemplateFilter(rawValue: name) else {
            throw InvalidValue("there is no filter '\(name)'; use \(allCases.map(\.rawValue).joined(separator: ", "))")
        }
        return filter
    }

    var addsQuotes: Bool { self == .json || self == .yaml || self == .shell }

    /// - Throws: ``InvalidValue`` if the format cannot represent the value.
    func apply(to value: SecretBytes) throws(InvalidValue) -> SecretBytes {
        if addsQuotes { try Self.requireText(value, allowsNUL: self != .shell) }
        return value.withUnsafeBytes { bytes in
            switch self {
            case .json, .yaml: Self.collect { Self.doubleQuote(bytes, $0) }
            case .shell: Self.collect { Self.singleQuote(bytes, $0) }
            case .url: Self.collect { Self.percentEncode(bytes, $0) }
            case .base64: SecretBytes(count: Base64.encodedCount(bytes.count)) { Base64.encode(bytes, into: $0) }
            }
        }
    }

    static func requireText(_ value: SecretBytes, allowsNUL: Bool) throws(InvalidValue) {
        let (isInvalidUTF8, hasNUL) = value.withUnsafeBytes { bytes in
            (
                transcode(bytes.makeIterator(), from: UTF8.self, to: UTF8.self, stoppingOnError: true, into: { _ in }),
                bytes.contains(0)
            )
        }
        guard !isInvalidUTF8 else { throw InvalidValue("is not UTF-8 text; use |base64") }
        guard allowsNUL || !hasNUL else { throw InvalidValue("has a NUL byte; use |base64") }
    }

    /// Runs `write` twice, first only to count the bytes, since a growing array would leave copies of the value in
    /// memory.
    private static func collect(_ write: ((UInt8) -> Void) -> Void) -> SecretBytes {
        var count = 0
        write { _ in count += 1 }
        return SecretBytes(count: count) { output in
            var cursor = ByteCursor(output)
            write { cursor.append($0) }
        }
    }

    /// Writes a JSON string that is also a valid string in YAML 1.1 and 1.2.
    private static func doubleQuote(_ text: UnsafeRawBufferPointer, _ put: (UInt8) -> Void) {
        put(UInt8(ascii: "\""))
        var parser = Unicode.UTF8.ForwardParser()
        var bytes = text.makeIterator()
        while case .valid(let units) = parser.parseScalar(from: &bytes) {
            if let escape = escape(Unicode.UTF8.decode(units)) { escape.utf8.forEach(put) } else { units.forEach(put) }
        }
        put(UInt8(ascii: "\""))
    }

    /// Escapes what JSON requires, plus the characters that YAML forbids or treats as line breaks.
    private static func escape(_ scalar: Unicode.Scalar) -> String? {
        switch scalar {
        case "\"": #"\""#
        case "\\": #"\\"#
        case "\n": #"\n"#
        case "\0"..."\u{1F}", "\u{7F}"..."\u{9F}", "\u{2028}", "\u{2029}", "\u{FEFF}", "\u{FFFE}", "\u{FFFF}":
            JSONEscape.byNumber(scalar)
        default: nil
        }
    }

    private static func singleQuote(_ text: UnsafeRawBufferPointer, _ put: (UInt8) -> Void) {
        let quote = UInt8(ascii: "'")
        put(quote)
        for byte in text { if byte == quote { #"'\''"#.utf8.forEach(put) } else { put(byte) } }
        put(quote)
    }

    private static func percentEncode(_ bytes: UnsafeRawBufferPointer, _ put: (UInt8) -> Void) {
        var encoded: [UInt8] = []
        for byte in bytes {
            encoded.removeAll(keepingCapacity: true)
            PercentEncoding.append(byte, to: &encoded)
            encoded.forEach(put)
        }
    }
}
