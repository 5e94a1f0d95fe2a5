/// A view into text that may be secret, and is therefore never copied.
typealias TextSlice = Slice<UnsafeRawBufferPointer>

/// A position in UTF-8 text. Each byte is returned as a separate scalar, so that it can be compared with a literal.
struct TextCursor {
    let text: TextSlice
    var position: Int

    init(_ text: TextSlice) {
        self.text = text
        position = text.startIndex
    }

    var peek: Unicode.Scalar? { position < text.endIndex ? Unicode.Scalar(text[position]) : nil }
    var rest: TextSlice { text[position...] }

    mutating func next() -> Unicode.Scalar? {
        guard let character = peek else { return nil }
        position += 1
        return character
    }

    /// Consumes `literal` if the text at the cursor starts with it.
    mutating func take(_ literal: String) -> Bool {
        guard rest.starts(with: literal.utf8) else { return false }
        position += literal.utf8.count
        return true
    }

    @discardableResult
    mutating func take(while condition: (Unicode.Scalar) -> Bool) -> TextSlice {
        let start = position
        while let character = peek, condition(character) { position += 1 }
        return text[start..<position]
    }
}

extension Unicode.Scalar {
    var isSpaceOrTab: Bool { self == " " || self == "\t" }
    var isASCIIDigit: Bool { (0x30...0x39).contains(value) }
    var isASCIIUppercase: Bool { (0x41...0x5A).contains(value) }
    var isASCIILowercase: Bool { (0x61...0x7A).contains(value) }
    /// Whether this character can appear in a shell variable name.
    var isIdentifierCharacter: Bool { isASCIIUppercase || isASCIILowercase || isASCIIDigit || self == "_" }

    func isOne(of characters: String) -> Bool { characters.unicodeScalars.contains(self) }
}

extension Slice where Base == UnsafeRawBufferPointer {
    var characters: some RandomAccessCollection<Unicode.Scalar> { lazy.map { Unicode.Scalar($0) } }

    /// Whether the text is a valid shell variable name.
    var isIdentifier: Bool { characters.first?.isASCIIDigit == false && characters.allSatisfy(\.isIdentifierCharacter) }

    func begins(with literal: String) -> Bool { starts(with: literal.utf8) }
    func ends(with literal: String) -> Bool { suffix(literal.utf8.count).elementsEqual(literal.utf8) }
    func occurrences(of character: Unicode.Scalar) -> Int { characters.count { $0 == character } }

    /// Returns the index of the first occurrence of `literal`.
    func position(of literal: String) -> Int? {
        let first = literal.utf8.first
        return indices.first { self[$0] == first && self[$0...].begins(with: literal) }
    }

    func trimmingEnd(while condition: (Unicode.Scalar) -> Bool) -> TextSlice {
        var rest = self
        while let last = rest.last, condition(Unicode.Scalar(last)) { rest.removeLast() }
        return rest
    }
}
