internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Import
internal import JSON

/// A reason to think that a value is not what the user means to store. It never quotes the value.
enum ValueDoubt: Equatable {
    case utf16, legacyEncoding, invisibleCharacter, emptyLine, surroundingBlank
    case brokenJSON(JSONError)
    case replacesObject

    /// Judges a value by its own bytes. Binary data, and a text of several lines other than JSON, may hold anything.
    static func all(for value: SecretBytes) -> [ValueDoubt] {
        if value.isUTF16 { return [.utf16] }
        guard value.isUTF8 else { return value.withUnsafeBytes(resemblesLatin1) ? [.legacyEncoding] : [] }
        let text = value.withoutByteOrderMark
        let invisible: [ValueDoubt] = text.withUnsafeBytes(hasInvisibleCharacter) ? [.invisibleCharacter] : []
        if text.withUnsafeBytes(resemblesJSON) {
            var limits = JSONLimits()
            (limits.values, limits.numberBytes) = (text.count, text.count)
            do throws(JSONError) { _ = try JSONReader.readSecret(text.bytes, limits: limits) } catch {
                return [.brokenJSON(error)] + invisible
            }
            return invisible
        }
        return text.withUnsafeBytes { bytes in
            let lines = bytes.split(whereSeparator: SecretBytes.isLineEnd)
            guard lines.count <= 1 else { return [] }
            let ends = [lines.first?.first, lines.first?.last].compactMap { $0 }
            return (bytes.contains(where: SecretBytes.isLineEnd) ? [.emptyLine] : [])
                + (ends.contains(where: isWhitespace) ? [.surroundingBlank] : []) + invisible
        }
    }

    /// Judges an edit only by what it has introduced.
    static func all(for new: FetchedSecretValue, editedFrom old: FetchedSecretValue) -> [ValueDoubt] {
        let known = all(for: old.bytes)
        let doubts = all(for: new.bytes).filter { doubt in
            !known.contains { $0 == doubt || ($0.isBrokenJSON && doubt.isBrokenJSON) }
        }
        let losesObject = old.isJSONObject && !new.isJSONObject && !doubts.contains(where: \.isBrokenJSON)
        return doubts + (losesObject ? [.replacesObject] : [])
    }

    /// The cause and the remedy, for ``Doubts``.
    var cause: String {
        switch self {
        case .utf16: "the value is UTF-16, which programs cannot read as text; convert it to UTF-8, or add --binary"
        case .legacyEncoding:
            "the value looks like text but is not UTF-8, so it would be binary; convert it to UTF-8, or add --binary"
        case .emptyLine: "the value has an empty line before or after its text; remove it"
        case .surroundingBlank: "the value begins or ends with a space or a tab; remove it"
        case .invisibleCharacter:
            "the value has an invisible character, such as a zero-width space or a control character; type it again"
        case .brokenJSON(let error): "the value looks like JSON but is not (\(error)); correct it"
        case .replacesObject:
            "the secret is a JSON object and the new value is not, so all its members would be lost; "
                + "give an object, or write one member as NAME#member"
        }
    }

    private var isBrokenJSON: Bool { if case .brokenJSON = self { true } else { false } }

    /// Whether the bytes are printable in Windows-1252 and mostly ASCII, which a random key hardly ever is.
    private static func resemblesLatin1(_ bytes: UnsafeRawBufferPointer) -> Bool {
        bytes.allSatisfy { isWhitespace($0) || (0x20...0x7E).contains($0) || $0 == 0x80 || $0 >= 0xA0 }
            && bytes.count(where: { $0 >= 0x80 }) * 4 <= bytes.count
    }

    /// Whether the text looks like a JSON object or a list of strings or objects, even with wrong or missing quotes.
    /// Passwords like `{SSHA}...` and INI files do not.
    private static func resemblesJSON(_ bytes: UnsafeRawBufferPointer) -> Bool {
        // A random password may start like JSON.
        let isClosed = bytes.last { !isWhitespace($0) }.map("]}".utf8.contains) == true
        guard isClosed || bytes.contains("\":".utf8) else { return false }
        let text = bytes.drop(while: isWhitespace)
        let content = text.dropFirst().drop(while: isWhitespace)
        if text.first == UInt8(ascii: "[") { return ["\"", "{"].contains { content.starts(with: $0.utf8) } }
        guard text.first == UInt8(ascii: "{") else { return false }
        let afterBareKey = content.drop { $0 == UInt8(ascii: "_") || (0x61...0x7A).contains($0 | 0x20) }
        return ["\"", "'", "\\\"", "\u{201C}", "//", "/*", "}"].contains { content.starts(with: $0.utf8) }
            || afterBareKey.first == UInt8(ascii: ":")
    }

    private static func hasInvisibleCharacter(_ bytes: UnsafeRawBufferPointer) -> Bool {
        var parser = Unicode.UTF8.ForwardParser()
        var iterator = bytes.makeIterator()
        var followsASCII = true
        while case .valid(let units) = parser.parseScalar(from: &iterator) {
            let scalar = Unicode.UTF8.decode(units)
            defer { followsASCII = scalar.isASCII }
            if scalar.isASCII, isWhitespace(UInt8(ascii: scalar)) { continue }
            let category = scalar.properties.generalCategory
            // Emoji and some scripts need format characters, such as the zero-width joiner.
            if scalar.properties.isWhitespace || category == .control || (category == .format && followsASCII) {
                return true
            }
        }
        return false
    }

    private static func isWhitespace(_ byte: UInt8) -> Bool { " \t\r\n".utf8.contains(byte) }
}
