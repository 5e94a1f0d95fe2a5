/// Parses values in all dialects except the shell's. A value is either quoted as a whole, or is the rest of the line.
extension EnvironmentScanner {
    static let controlEscapes: [Unicode.Scalar: Unicode.Scalar] = [
        "a": "\u{7}", "b": "\u{8}", "f": "\u{C}", "n": "\n", "r": "\r", "t": "\t", "v": "\u{B}",
    ]
    static let carriageReturnReason =
        "has a carriage return, which this dialect does not take for a line end; save the file with Unix line ends"

    /// Parses the text after the equals sign.
    ///
    /// - Parameter isShellSyntax: Whether a shell would treat the line as an assignment.
    mutating func takeValue(isShellSyntax: Bool, isExported: Bool) -> EnvironmentStatement {
        if dialect == .sops { return takeSOPSValue() }
        if dialect == .raw { return takeRawValue() }
        let start = cursor.position
        cursor.take(while: \.isSpaceOrTab)
        if dialect == .node, cursor.text[start..<cursor.position].occurrences(of: "\t") > 0 { refuseOuterWhitespace() }
        if let quote = cursor.peek, quote.isOne(of: dialect == nil || dialect == .node ? "\"'`" : "\"'") {
            if let end = closingPosition(of: quote) { return takeQuoted(quote, until: end) }
            if quote != "`" {
                // Consume only this line, so that the following lines are parsed as separate variables.
                valueBuilder.refuse("begins with a quotation mark that nothing closes")
                return EnvironmentStatement(
                    value: valueBuilder.finish(), trailingText: takeLine(), hasBrokenQuotes: true)
            }
        }
        let line = takeLine()
        let commentStart = commentPosition(in: line)
        let text = line[..<(commentStart ?? line.endIndex)].trimmingEnd {
            $0.isOne(of: dialect == .node ? " \r" : " \t\r")
        }
        checkUnquoted(text)
        if dialect == nil, commentStart != nil, Self.hasOpenQuote(text) {
            refuseAmbiguity("has a blank and # behind an open quotation mark")
        }
        if dialect == nil, isShellSyntax,
            let ambiguity = Self.shellAmbiguity(cursor.text[start..<text.endIndex], isExported: isExported)
        {
            refuseAmbiguity(ambiguity)
        }
        decode(text, quote: nil)
        return EnvironmentStatement(
            value: valueBuilder.finish(), trailingText: text, doubt: referenceDoubt(for: text))
    }

    private mutating func takeRawValue() -> EnvironmentStatement {
        let line = takeLine()
        let text = line.dropLast(line.ends(with: "\r") ? 1 : 0)
        if text.occurrences(of: "\r") > 0 { valueBuilder.refuse(Self.carriageReturnReason) }
        valueBuilder.append(contentsOf: text)
        return EnvironmentStatement(value: valueBuilder.finish(), trailingText: text)
    }

    /// Parses a sops value, which has no quoting and no comments.
    private mutating func takeSOPSValue() -> EnvironmentStatement {
        let line = takeLine()
        if line.ends(with: "\r") { valueBuilder.refuse(Self.carriageReturnReason) }
        var text = TextCursor(line)
        while let character = text.next() {
            valueBuilder.append(character == "\\" && text.take("n") ? "\n" : character)
        }
        return EnvironmentStatement(value: valueBuilder.finish(), trailingText: line)
    }

    private func closingPosition(of quote: Unicode.Scalar) -> Int? {
        let hasEscapes = dialect == nil ? quote == "\"" : dialect != .node
        var text = TextCursor(cursor.rest.dropFirst())
        while let character = text.next() {
            if character == quote { return text.position - 1 }
            if character == "\\", hasEscapes { _ = text.next() }
        }
        return nil
    }

    private mutating func takeQuoted(_ quote: Unicode.Scalar, until end: Int) -> EnvironmentStatement {
        let start = cursor.position
        let text = cursor.text[(cursor.position + 1)..<end]
        cursor.position = end + 1
        markIfMultiline(in: text)
        let isSpaced = !cursor.take(while: \.isSpaceOrTab).isEmpty
        let rest = takeLine().trimmingEnd { $0 == "\r" }
        guard rest.isEmpty || (rest.begins(with: "#") && (isSpaced || dialect != nil)) else {
            valueBuilder.refuse(
                "has more text after the closing quotation mark"
                    + dialectAdvice("; if the file is for a shell, give --dialect shell"))
            return EnvironmentStatement(
                value: valueBuilder.finish(), trailingText: cursor.text[start..<rest.endIndex], hasBrokenQuotes: true)
        }
        if dialect == nil, quote == "`" { refuseAmbiguity("is in backticks") }
        if dialect == nil, quote == "\"", text.occurrences(of: "`") > 1 { refuseAmbiguity("has backticks") }
        decode(text, quote: quote)
        return EnvironmentStatement(
            value: valueBuilder.finish(), doubt: referenceDoubt(for: text, isSingleQuoted: quote == "'"))
    }

    private func commentPosition(in line: TextSlice) -> Int? {
        switch dialect {
        case .node: line.position(of: "#")
        case .compose: line.position(of: " #")
        default:
            line.indices.first { line[$0] == UInt8(ascii: "#") && Unicode.Scalar(cursor.text[$0 - 1]).isSpaceOrTab }
        }
    }

    private static func hasOpenQuote(_ raw: TextSlice) -> Bool {
        var text = TextCursor(raw)
        var openQuote: Unicode.Scalar?
        while let character = text.next() {
            if character == "\\", openQuote != "'" {
                _ = text.next()
            } else if character == openQuote {
                openQuote = nil
            } else if openQuote == nil, character.isOne(of: "\"'`") {
                openQuote = character
            }
        }
        return openQuote != nil
    }

    private mutating func checkUnquoted(_ text: TextSlice) {
        if text.occurrences(of: "\r") > 0 { valueBuilder.refuse(Self.carriageReturnReason) }
        if dialect == nil, ["\u{2018}", "\u{2019}", "\u{201C}", "\u{201D}"].contains(where: { text.begins(with: $0) }) {
            valueBuilder.refuse("begins with a typographic quotation mark, which no tool reads; write ' or \"")
        }
        if dialect == nil, text.begins(with: "#"), text.dropFirst().characters.first?.isSpaceOrTab != false {
            refuseAmbiguity("has a comment in the place of its value")
        }
        // Tools, and even their versions, disagree on which characters they trim.
        var scalars = UTF8()
        var bytes = text.makeIterator()
        var isFirst = true
        var followsSpace = false
        while case .scalarValue(let scalar) = scalars.decode(&bytes) {
            let isSpace = scalar.properties.isWhitespace || (0x1C...0x1F).contains(scalar.value)
            if (isFirst && isSpace) || (scalar == "#" && followsSpace && dialect != .compose) {
                refuseOuterWhitespace()
            }
            isFirst = false
            followsSpace = isSpace
        }
        if followsSpace { refuseOuterWhitespace() }
    }

    /// - Parameter quote: The quotation mark around the text; nil if it is unquoted.
    private mutating func decode(_ raw: TextSlice, quote: Unicode.Scalar?) {
        var text = TextCursor(raw)
        while let character = text.next() {
            switch character {
            case "\\": decodeEscape(&text, quote: quote)
            case "$": decodeDollar(&text, quote: quote)
            case "\r" where dialect != .compose:
                // A lone carriage return ends a line too.
                if !text.take("\n"), dialect == .node { valueBuilder.refuse(Self.carriageReturnReason) }
                valueBuilder.append("\n")
            default: valueBuilder.append(character)
            }
        }
    }

    private mutating func decodeEscape(_ text: inout TextCursor, quote: Unicode.Scalar?) {
        guard let letter = text.peek else { return valueBuilder.append("\\") }
        let (validEscapes, ambiguousEscapes): (String, String) =
            switch (dialect, quote) {
            case (nil, "\""): ("n\"", "abfrtv\\'$`\r\n")
            case (.node, "\""): ("n", "")
            case (.pythonDotenv, "\""): ("abfnrtv\\\"'", "")
            case (.pythonDotenv, "'"): ("\\'", "")
            case (.compose, "\""): ("abfnrtv\\\"$", "0")
            case (.compose, "'"): ("'", "")
            default: ("", "")
            }
        if letter.isOne(of: ambiguousEscapes) { refuseAmbiguity("has a backslash escape") }
        guard letter.isOne(of: validEscapes) else { return valueBuilder.append("\\") }
        text.position += 1
        valueBuilder.append(Self.controlEscapes[letter] ?? letter)
    }

    private mutating func decodeDollar(_ text: inout TextCursor, quote: Unicode.Scalar?) {
        let next = text.peek ?? " "
        switch dialect {
        case nil where quote != "'" && next.isOne(of: "{("):
            valueBuilder.refuse(
                "has ${ or $(, which is not filled in; "
                    + (next == "{" ? dialectAdvice("give --dialect compose to fill in earlier variables, or ") : "")
                    + "write the resulting value in single quotes")
        case .pythonDotenv where next == "{": valueBuilder.expandVariableReference(from: &text)
        case .compose where quote != "'":
            if next == "{" || (next.isIdentifierCharacter && !next.isASCIIDigit) {
                return valueBuilder.expandVariableReference(from: &text)
            }
            // Compose turns the `\$` in `$\$` into two more dollar signs, and then pairs the wrong ones.
            if quote != nil, text.rest.begins(with: "\\$") {
                refuseAmbiguity("has a backslash between two dollar signs")
            }
            _ = text.take("$")
            valueBuilder.append("$")
        default: valueBuilder.append("$")
        }
    }

    /// Describes unquoted text that a shell accepts but interprets differently from other tools. Text that a shell
    /// cannot parse is fine, since the file was evidently not written for one.
    private static func shellAmbiguity(_ text: TextSlice, isExported: Bool) -> String? {
        // A shell would strip the quotes from JSON, which nobody intends.
        let isJSON =
            (text.begins(with: "{\"") && text.ends(with: "}")) || (text.begins(with: "[") && text.ends(with: "]"))
        if isJSON, text.occurrences(of: "\"") > 1 { return nil }
        if text.occurrences(of: "\\") > 0 { return "has a backslash outside quotes" }
        if "\"'`".unicodeScalars.contains(where: { text.occurrences(of: $0) > 1 }) {
            return "has quotes or backticks in the middle"
        }
        if text.elementsEqual("~".utf8) || text.begins(with: "~/") || text.position(of: ":~/") != nil {
            return "has ~ for a home directory"
        }
        if text.begins(with: "("), text.ends(with: ")") { return "is in parentheses" }
        if text.ends(with: ";") { return "ends with a semicolon" }
        if isExported, text.characters.contains(where: \.isSpaceOrTab) {
            return "has a blank outside quotes, after 'export'"
        }
        var words = TextCursor(text)
        while let character = words.next() {
            guard character.isOne(of: " \t;") else { continue }
            let word = words.take(while: \.isIdentifierCharacter)
            if word.isIdentifier, words.peek == "=" || word.elementsEqual("export".utf8) {
                return "has a second assignment in its line"
            }
        }
        return nil
    }

    private mutating func refuseAmbiguity(_ problem: String) {
        let advice = dialect == nil ? dialectAdvice(", or say with --dialect which tool the file is for") : ""
        valueBuilder.refuse(
            "\(problem), which tools read differently; write the value itself in single quotes\(advice)")
    }

    /// Omits the advice if a closing quotation mark may be missing, since no dialect helps then.
    private func dialectAdvice(_ advice: String) -> String { leavesQuoteOpen ? "" : advice }

    private mutating func refuseOuterWhitespace() {
        valueBuilder.refuse(
            "begins or ends with white space that only some tools trim; delete that, or put the value in quotes")
    }
}
