internal import Encodings

/// Characters that control a terminal, break a line or change text direction. They are shown as JSON escapes
/// (`\u001b`), so JSON output keeps its meaning.
enum ControlCharacters {
    /// Matches Unicode control and format characters, and line and paragraph separators.
    static func contains(_ scalar: Unicode.Scalar) -> Bool {
        if scalar.isASCII { return scalar.value < 0x20 || scalar.value == 0x7F }
        return [.control, .format, .lineSeparator, .paragraphSeparator].contains(scalar.properties.generalCategory)
    }

    /// Finds the first control character other than a line feed in UTF-8 text. Invalid UTF-8 also counts, since a
    /// terminal may interpret it as controls.
    static func firstEscape(in bytes: UnsafeRawBufferPointer) -> (place: Range<Int>, escape: String)? {
        var parser = Unicode.UTF8.ForwardParser()
        var iterator = bytes.makeIterator()
        var offset = 0
        while true {
            switch parser.parseScalar(from: &iterator) {
            case .emptyInput: return nil
            case .error(let count): return (offset..<offset + count, JSONEscape.byNumber("\u{FFFD}"))
            case .valid(let units):
                let scalar = Unicode.UTF8.decode(units)
                if scalar != "\n", contains(scalar) {
                    return (offset..<offset + units.count, JSONEscape.byNumber(scalar))
                }
                offset += units.count
            }
        }
    }
}

extension String {
    /// Escapes user-supplied text for use within a line or a table cell. ``FileHandles`` escapes all other control
    /// characters, but cannot know whether a line feed came from the user.
    package var asOneLine: String {
        guard unicodeScalars.contains(where: ControlCharacters.contains) else { return self }
        return unicodeScalars.map { ControlCharacters.contains($0) ? JSONEscape.byNumber($0) : String($0) }.joined()
    }
}
