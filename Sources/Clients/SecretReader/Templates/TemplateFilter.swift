package import CommandLine
package import Crypto
internal import Encodings

/// Escapes or encodes a value so that a parser of the target format reads it back unchanged, as a single value.
package enum TemplateFilter: String, CaseIterable, Sendable {
    case json, yaml, url, shell, base64, xml, properties
    case jsonUnquoted = "json-unquoted"
    /// Changes nothing, and tells the checks that the value is escaped already.
    case raw

    var addsQuotes: Bool { self == .json || self == .yaml || self == .shell }

    static func read(_ name: String) throws(InvalidValue) -> TemplateFilter {
        guard let filter = TemplateFilter(rawValue: name) else {
            throw InvalidValue("there is no filter '\(name)'; use \(allCases.map(\.rawValue).joined(separator: ", "))")
        }
        return filter
    }

    /// - Throws: ``InvalidValue`` if the format cannot represent the value.
    package func apply(to value: SecretBytes) throws(InvalidValue) -> SecretBytes {
        if self != .url, self != .base64 { try Self.requireText(value, allowsNUL: self != .shell && self != .raw) }
        if self == .xml { try Self.requireXMLCharacters(value) }
        return value.withUnsafeBytes { bytes in
            switch self {
            case .json, .yaml: Self.collect { Self.doubleQuote(bytes, $0) }
            case .jsonUnquoted: Self.collect { Self.write(bytes, escaping: Self.jsonEscape, $0) }
            case .shell: Self.collect { Self.singleQuote(bytes, $0) }
            case .xml: Self.collect { Self.escapeXML(bytes, $0) }
            case .properties: Self.collect { Self.write(bytes, escaping: Self.propertiesEscape, $0) }
            case .raw: value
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
        write(text, escaping: jsonEscape, put)
        put(UInt8(ascii: "\""))
    }

    /// Writes UTF-8 text, replacing each character for which `escape` returns a replacement.
    private static func write(
        _ text: UnsafeRawBufferPointer, escaping escape: (Unicode.Scalar) -> String?, _ put: (UInt8) -> Void
    ) {
        var parser = Unicode.UTF8.ForwardParser()
        var bytes = text.makeIterator()
        while case .valid(let units) = parser.parseScalar(from: &bytes) {
            if let escape = escape(Unicode.UTF8.decode(units)) { escape.utf8.forEach(put) } else { units.forEach(put) }
        }
    }

    /// Escapes what JSON requires, plus the characters that YAML forbids or treats as line breaks.
    private static func jsonEscape(_ scalar: Unicode.Scalar) -> String? {
        switch scalar {
        case "\"": #"\""#
        case "\\": #"\\"#
        case "\n": #"\n"#
        case "\0"..."\u{1F}", "\u{7F}"..."\u{9F}", "\u{2028}", "\u{2029}", "\u{FEFF}", "\u{FFFE}", "\u{FFFF}":
            JSONEscape.byNumber(scalar)
        default: nil
        }
    }

    /// Escapes for a key or a value. The result is ASCII, since Java reads these files as Latin-1 or as UTF-8.
    private static func propertiesEscape(_ scalar: Unicode.Scalar) -> String? {
        switch scalar {
        case "\\", " ", "=", ":", "#", "!": "\\\(scalar)"
        case "\n": #"\n"#
        case "!"..."~": nil
        default: JSONEscape.byNumber(scalar)
        }
    }

    /// Escapes for text and attributes. The result is ASCII, so it suits any declared encoding, and has no tab or line
    /// break that a parser would normalize.
    private static func escapeXML(_ text: UnsafeRawBufferPointer, _ put: (UInt8) -> Void) {
        // Two hyphens in a row are an error if the placeholder is in a comment.
        let escapesHyphens = text.last == UInt8(ascii: "-") || text.contains("--".utf8)
        func escape(_ scalar: Unicode.Scalar) -> String? {
            switch scalar {
            case "&": "&amp;"
            case "<": "&lt;"
            case ">": "&gt;"
            case "\"": "&quot;"
            case "'": "&apos;"
            case " "..."~" where scalar != "-" || !escapesHyphens: nil
            default: "&#\(scalar.value);"
            }
        }
        write(text, escaping: escape, put)
    }

    /// XML 1.0 has no way to write most control characters, U+FFFE or U+FFFF.
    private static func requireXMLCharacters(_ value: SecretBytes) throws(InvalidValue) {
        let isInvalid = value.withUnsafeBytes { bytes in
            bytes.contains { $0 < 0x20 && !$0.isWhitespace }
                || ["\u{FFFE}", "\u{FFFF}"].contains { bytes.contains($0.utf8) }
        }
        guard !isInvalid else { throw InvalidValue("has a character that XML cannot hold; use |base64") }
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
