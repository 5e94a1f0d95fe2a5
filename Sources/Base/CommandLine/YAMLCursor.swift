/// A position in YAML text, for what libyaml's events leave out: comments, directives and white space.
///
/// It only moves forward, so that following the parser takes linear time.
struct YAMLCursor {
    private typealias Bytes = Slice<UnsafeRawBufferPointer>

    private let input: UnsafeRawBufferPointer
    private var offset: Int
    /// Counted from 0 and in characters, as in libyaml's marks.
    private var position = (line: 0, column: 0)
    private(set) var comments = YAMLCommentTracker()

    init(_ input: UnsafeRawBufferPointer) {
        self.input = input
        offset = input.starts(with: "\u{FEFF}".utf8) ? 3 : 0
    }

    /// - Parameter textLine: The line from which the text that is passed belongs to a scalar, and so has no comments.
    mutating func advance(toLine line: Int, column: Int, scalarFrom textLine: Int = .max) {
        while offset < input.count, position < (line, column) {
            if let lineBreak {
                comments.pass(lineBreak: lineBreak.unicodeScalars.last ?? "\n")
                offset += lineBreak.utf8.count
                position = (position.line + 1, 0)
            } else {
                comments.pass(input[offset], isInScalar: position.line >= textLine)
                repeat { offset += 1 } while offset < input.count && UTF8.isContinuation(input[offset])
                position.column += 1
            }
        }
    }

    func isAt(_ text: String) -> Bool { input[offset...].starts(with: text.utf8) }

    /// What comes next in the line, with the cursor at the end of a scalar.
    var trailer: YAMLValue.Trailer? {
        let rest = input[offset...].drop { " \t".utf8.contains($0) }
        switch rest.first {
        case UInt8(ascii: "#"):
            let word = rest.dropFirst().prefix { (0x21...0x7E).contains($0) }
            let next = input[word.endIndex...].first { !" \t".utf8.contains($0) }
            guard !word.isEmpty, next.map({ "\r\n".utf8.contains($0) }) ?? true else { return nil }
            return .commentOfOneWord(
                mixesLettersAndDigits: word.contains { (0x30...0x39).contains($0) }
                    && word.contains { (0x61...0x7A).contains($0 | 0x20) })
        case UInt8(ascii: ","), UInt8(ascii: "}"): return .endOfFlowEntry
        default: return nil
        }
    }

    /// Whether the plain scalar at the cursor has a no-break space as indentation, after a list's dash, or beside a
    /// key's colon. YAML reads that as text, which changes the structure of the document.
    var isAtMisplacedSpace: Bool {
        let previous = input[..<offset].last { $0 != UInt8(ascii: " ") }
        guard previous.map({ "\r\n-,{[".utf8.contains($0) }) ?? true else { return false }
        let word = input[offset...].prefix { (0x21...0x7E).contains($0) && !":,[]{}".utf8.contains($0) }
        let rest = input[word.endIndex...]
        if rest.first == UInt8(ascii: ":") { return Self.droppingNoBreakSpace(rest.dropFirst()) != nil }
        guard let afterSpace = Self.droppingNoBreakSpace(rest) else { return false }
        return word.allSatisfy { $0 == UInt8(ascii: "-") } || afterSpace.first == UInt8(ascii: ":")
    }

    /// Returns the number of the last line, up to `lastLine`, that has a no-break space and is not a comment.
    static func lineWithNoBreakSpace(in input: UnsafeRawBufferPointer, upTo lastLine: Int) -> Int? {
        var found: Int?
        for (number, line) in zip(1...lastLine, lines(of: input)) {
            guard line.first(where: { $0 != UInt8(ascii: " ") }) != UInt8(ascii: "#") else { continue }
            if line.indices.contains(where: { droppingNoBreakSpace(line[$0...]) != nil }) { found = number }
        }
        return found
    }

    /// Returns the number of the line in which a document has more than `limit` `%TAG` directives.
    static func line(exceedingTagDirectives limit: Int, in input: UnsafeRawBufferPointer) -> Int? {
        var count = 0
        for (number, line) in zip(1..., lines(of: input)) {
            if line.starts(with: "---".utf8) { count = 0 }
            if line.starts(with: "%TAG".utf8) { count += 1 }
            if count > limit { return number }
        }
        return nil
    }

    private static func lines(of input: UnsafeRawBufferPointer) -> some Sequence<Bytes> {
        sequence(state: YAMLCursor(input)) { cursor -> Bytes? in
            let start = cursor.offset
            cursor.advance(toLine: cursor.position.line + 1, column: 0)
            return cursor.offset > start ? input[start..<cursor.offset] : nil
        }
    }

    /// libyaml has the line breaks of YAML 1.1, section 5.4.
    private var lineBreak: String? {
        switch input[offset] {
        case 0x0A, 0x0D, 0xC2, 0xE2:
            ["\n", "\r\n", "\r", "\u{85}", "\u{2028}", "\u{2029}"].first { isAt($0) }
        default: nil
        }
    }

    private static func droppingNoBreakSpace(_ text: Bytes) -> Bytes? {
        guard let first = text.first, first >= 0x80 else { return nil }
        return YAMLValue.noBreakSpaces.first { text.starts(with: $0.utf8) }.map { text.dropFirst($0.utf8.count) }
    }
}
