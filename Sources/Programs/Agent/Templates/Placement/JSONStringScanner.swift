/// Finds the placeholders where a JSON string would not be a value of its own.
///
/// Such strings also suit TOML, HCL, YAML and most programming languages, so this assumes no grammar, and judges each
/// line by its quotes and by the characters next to the placeholder.
enum JSONStringScanner {
    static func scan(_ outline: Placement.Outline) -> [Int: Placement] {
        var placements: [Int: Placement] = [:]
        var previousLine = Placement.Outline()
        for line in outline.lines where !line.allSatisfy(\.isWhitespace) {
            if line.contains(Placement.marker) { scan(line: line, into: &placements) }
            let content = line.drop(while: \.isBlank)
            if content.first == Placement.marker, YAMLScanner.startsBlockScalar(previousLine) {
                placements[content.startIndex] = .insideLongerValue
            }
            previousLine = line
        }
        return placements
    }

    private static func scan(line: Placement.Outline, into placements: inout [Int: Placement]) {
        let valueStart = startOfUnquotedYAMLValue(in: line)
        var rest = line
        var quote: UInt8?
        // Whether the position is in single quotes around a whole JSON text, as in `curl -d '{"a": ...}'`.
        var isInQuotedJSON = false
        // The unquoted text since the last separator, and the last such text that a blank has ended.
        var word = line.prefix(0)
        var previousWord = word
        while let byte = rest.popFirst() {
            let index = rest.startIndex - 1
            if let openQuote = quote {
                if byte == Placement.marker { placements[index] = .insideQuotes }
                if byte == "\\", rest.first != Placement.marker { rest = rest.dropFirst() }
                if byte == openQuote { quote = nil }
                word = rest.prefix(0)
            } else if byte == Placement.marker {
                let followsText =
                    valueStart.map { index > $0 } == true
                    && !(word.isEmpty ? previousWord : word).allSatisfy(isOperator)
                let touchesQuote = index > line.startIndex && line[index - 1].isOne(of: "\"'`")
                if followsText || touchesQuote || !isKeyOrOperator(word) || !endsValue(before: rest) {
                    placements[index] = .insideLongerValue
                } else if isInQuotedJSON {
                    placements[index] = .forbids("'", reason: "has a ', which would end the quotes around the JSON")
                }
                word = line[index...index]
            } else if word.isEmpty, byte == "#" || (byte == "/" && rest.starts(with: "/")) {
                return
            } else if byte == "'", isInQuotedJSON || rest.drop(while: \.isBlank).first?.isOne(of: "{[") == true {
                isInQuotedJSON.toggle()
            } else if byte.isOne(of: "\"`") || (byte == "'" && !isApostrophe(after: word)) {
                quote = byte
                previousWord = line.prefix(0)
            } else if byte.isBlank || byte.isOne(of: ",;()[]{}") {
                if !byte.isBlank { previousWord = line.prefix(0) } else if !word.isEmpty { previousWord = word }
                word = rest.prefix(0)
            } else {
                word = line[(word.isEmpty ? index : word.startIndex)...index]
            }
        }
    }

    /// The index after `key: ` or `- `, unless quotes or brackets follow.
    private static func startOfUnquotedYAMLValue(in line: Placement.Outline) -> Int? {
        var start: Int?
        for word in line.split(whereSeparator: \.isBlank) {
            guard
                word.elementsEqual("-".utf8) || word.suffix(1).starts(with: ":")
                    || (start != nil && word.first?.isOne(of: "!&") == true)
            else {
                return start == nil || word.first?.isOne(of: "\"'[{") == true ? nil : word.startIndex
            }
            start = word.endIndex
        }
        return nil
    }

    private static func isOperator(_ byte: UInt8) -> Bool { byte.isOne(of: ":=>+?|&") }

    /// Tells "it's" from a string with a prefix, like Python's `f'...'`.
    private static func isApostrophe(after word: Placement.Outline) -> Bool {
        word.count > 1 && word.suffix(2).allSatisfy(\.isLetter)
    }

    /// Accepts nothing, `=` and `name=`, but not `name` or `postgres://user:`.
    private static func isKeyOrOperator(_ word: Placement.Outline) -> Bool {
        let operators = word.drop { !isOperator($0) }
        return word.isEmpty || (!operators.isEmpty && operators.allSatisfy(isOperator))
    }

    private static func endsValue(before rest: Placement.Outline) -> Bool {
        guard let next = rest.first else { return true }
        // A method call like `.encode()`, as opposed to `.example.org`.
        if next == "." { return rest.dropFirst().drop(while: \.isWordCharacter).starts(with: "(") }
        return next.isWhitespace || next.isOne(of: ",:;)]}+=")
    }
}
