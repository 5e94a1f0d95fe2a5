internal import CommandLine
internal import Crypto
internal import Import
internal import JSON

/// Something in a value that the user probably did not mean to store, and cannot see. Messages never quote the value.
enum ValueWarning: Equatable {
    case utf16, notUTF8, byteOrderMark, invisibleCharacter
    case leadingLineBreak, trailingLineBreak, trailingCarriageReturn, surroundingBlank
    case brokenJSON(JSONError)

    static func all(for value: SecretBytes) -> [ValueWarning] {
        if isUTF16(value) { return [.utf16] }
        guard value.isUTF8 else { return [.notUTF8] }
        let text = value.withoutByteOrderMark
        var warnings: [ValueWarning] = text.count < value.count ? [.byteOrderMark] : []
        var isJSON = false
        if text.withUnsafeBytes(resemblesJSON) {
            var limits = JSONLimits()
            limits.values = text.count
            limits.numberBytes = text.count
            do throws(JSONError) {
                _ = try JSONReader.readSecret(text.bytes, limits: limits)
                isJSON = true
            } catch { warnings.append(.brokenJSON(error)) }
        }
        // White space around JSON is harmless.
        if !isJSON { warnings += text.withUnsafeBytes(whitespaceWarnings) }
        return warnings + (text.withUnsafeBytes(hasInvisibleCharacter) ? [.invisibleCharacter] : [])
    }

    /// - Parameter file: The file from which the value was read, if any.
    func message(file: String?) -> String {
        let subject = file.map { "The file '\($0.asOneLine)'" } ?? "The value"
        return switch self {
        case .utf16:
            "\(subject) is UTF-16 and is stored that way, so programs cannot read it as text or JSON. Convert it to UTF-8, or add --binary."
        case .notUTF8: "\(subject) is not UTF-8, so it is stored as binary. Convert it to UTF-8, or add --binary."
        case .byteOrderMark:
            "\(subject) begins with a byte order mark, which is stored too. To leave it out, save it as UTF-8 without BOM."
        case .leadingLineBreak: "\(subject) begins with a line break, which is stored too."
        case .trailingLineBreak:
            "\(subject) ends with a line break, which is stored too."
                + (file == nil ? " To leave it out, use printf %s instead of echo." : "")
        case .trailingCarriageReturn: "\(subject) ends with a carriage return, which is stored too."
        case .surroundingBlank: "\(subject) begins or ends with a space or a tab, which is stored too."
        case .invisibleCharacter:
            "\(subject) has an invisible character, such as a zero-width space or a control character, which is stored too."
        case .brokenJSON(let error):
            "\(subject) looks like JSON but is not (\(error)), so its members cannot be read. Correct it with 'conclave secret edit'."
        }
    }

    /// Random bytes often decode as UTF-16, so this also requires the zero bytes of mostly ASCII text.
    private static func isUTF16(_ value: SecretBytes) -> Bool {
        value.withUnsafeBytes { bytes in
            guard case .utf16 = TextEncoding(guessing: value) else { return false }
            return bytes.count % 2 == 0 && bytes.count(where: { $0 == 0 }) * 4 >= bytes.count
        }
    }

    /// Whether the text starts like a JSON object or a list of strings or objects, even with wrong or missing quotes.
    /// Passwords like `{SSHA}...` and INI files do not.
    private static func resemblesJSON(_ bytes: UnsafeRawBufferPointer) -> Bool {
        let text = bytes.drop(while: isWhitespace)
        let content = text.dropFirst().drop(while: isWhitespace)
        if text.first == UInt8(ascii: "[") { return ["\"", "{"].contains { content.starts(with: $0.utf8) } }
        guard text.first == UInt8(ascii: "{") else { return false }
        let afterBareKey = content.drop { $0 == UInt8(ascii: "_") || (0x61...0x7A).contains($0 | 0x20) }
        return ["\"", "'", "\\\"", "\u{201C}", "//", "/*", "}"].contains { content.starts(with: $0.utf8) }
            || afterBareKey.first == UInt8(ascii: ":")
    }

    /// A text of several lines, such as a PEM file, normally ends with a line break.
    private static func whitespaceWarnings(_ bytes: UnsafeRawBufferPointer) -> [ValueWarning] {
        var warnings: [ValueWarning] = bytes.last == UInt8(ascii: "\r") ? [.trailingCarriageReturn] : []
        let lines = bytes.split { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\r") }
        guard lines.count <= 1 else { return warnings }
        if bytes.last == UInt8(ascii: "\n") { warnings.append(.trailingLineBreak) }
        if let line = lines.first {
            if line.startIndex > 0 { warnings.append(.leadingLineBreak) }
            if [line.first, line.last].contains(where: { $0.map(isWhitespace) == true }) {
                warnings.append(.surroundingBlank)
            }
        }
        return warnings
    }

    private static func hasInvisibleCharacter(_ bytes: UnsafeRawBufferPointer) -> Bool {
        var parser = Unicode.UTF8.ForwardParser()
        var iterator = bytes.makeIterator()
        while case .valid(let units) = parser.parseScalar(from: &iterator) {
            let scalar = Unicode.UTF8.decode(units)
            if scalar.isASCII, isWhitespace(UInt8(ascii: scalar)) { continue }
            if scalar.properties.isWhitespace || [.control, .format].contains(scalar.properties.generalCategory) {
                return true
            }
        }
        return false
    }

    private static func isWhitespace(_ byte: UInt8) -> Bool { " \t\r\n".utf8.contains(byte) }
}
