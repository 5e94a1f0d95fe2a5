/// Recognizes the strings of a line that is no shell command: `key: "..."`, `- "..."`, `["...", "..."]`,
/// `key = "..."`, `call("...")` or `<tag key="...">`. Their reader hands the text to a shell. What it expands
/// first, like `$` in Compose, Perl, PHP or HCL, is not checked.
///
/// Reading stops at the first word that may start a command, so the quotes in `run: echo "..."` remain the shell's.
struct ConfigLine {
    struct QuotedString {
        let content: Placement.Outline
        let quote: String
        let isXML: Bool

        var endIndex: Int { content.endIndex + quote.utf8.count }
        var hasEscapes: Bool { !isXML && quote.hasPrefix("\"") }

        /// What the string's own syntax means for `|shell`.
        var placement: Placement {
            let spelling = isXML ? "{{secret:NAME|shell|xml}}" : "{{secret:NAME|shell|json-unquoted}}"
            var forbidden = hasEscapes ? ["\\"] : []
            if quote.hasPrefix("\"") { forbidden.append(quote) }
            if quote == "\"" { forbidden += ["\n", "\r"] }
            return .fragile(
                reason: "does not escape the value for the string around it; write \(spelling) inside double quotes",
                forbidden: forbidden)
        }

        /// What the string's own syntax means for a value without a filter.
        var unfilteredPlacement: Placement {
            if isXML { return .unescaped(in: "the XML attribute", advice: "add |xml", forbidden: [quote, "&", "<"]) }
            guard hasEscapes else {
                return .unescaped(
                    in: "the string", advice: "use double quotes, and add |json-unquoted", forbidden: [quote])
            }
            return .unescaped(in: "the string", advice: "add |json-unquoted", forbidden: placement.forbidden)
        }

        /// The text that a shell gets. It has the same placeholders as ``content``.
        var unescaped: Placement.Outline {
            if isXML {
                return content.replacing("&quot;".utf8, with: "\"".utf8).replacing("&apos;".utf8, with: "'".utf8)
            }
            guard hasEscapes else { return content }
            var bytes: [UInt8] = []
            var rest = content
            while let byte = rest.popFirst() {
                if byte == "\\", let escaped = rest.popFirst() {
                    bytes.append(escaped == "n" ? 0x0A : escaped == "t" ? 0x09 : escaped)
                } else {
                    bytes.append(byte)
                }
            }
            return bytes[...]
        }
    }

    private enum Syntax { case unknown, data, call, xml }

    /// Words that may precede data in a program or a Dockerfile.
    private static let introducers: Set = [
        "const", "let", "var", "local", "return", "await", "CMD", "ENTRYPOINT", "HEALTHCHECK", "RUN",
        "String", "string", "val", "auto", "final", "static", "private", "protected", "public",
    ]

    private(set) var strings: [QuotedString] = []
    /// The column of the line's last YAML key or dash, outside of brackets.
    private(set) var entryColumn: Int?

    private let text: Placement.Outline
    private let lineStart: Int
    private let endsWithTag: Bool
    private var rest: Placement.Outline
    private var syntax = Syntax.unknown
    private var hasBracket = false

    /// Where the text starts that may be a shell's.
    var endIndex: Int { syntax == .call ? rest.startIndex : strings.last?.endIndex ?? lineStart }

    init(in text: Placement.Outline, at lineStart: Int) {
        self.text = text
        self.lineStart = lineStart
        rest = text[lineStart...]
        endsWithTag = rest.prefix { $0 != "\n" }.last { !$0.isWhitespace } == UInt8(ascii: ">")
        repeat { rest = rest.drop(while: \.isBlank) } while readToken()
    }

    /// Finds the placeholders in strings, supposing that they have no filter.
    static func scanUnfiltered(_ outline: Placement.Outline) -> [Int: Placement] {
        var placements: [Int: Placement] = [:]
        var rest = outline
        while !rest.isEmpty {
            let line = ConfigLine(in: outline, at: rest.startIndex)
            for string in line.strings {
                for index in string.content.markers { placements[index] = string.unfilteredPlacement }
            }
            rest = outline[line.endIndex...].drop { $0 != "\n" }.dropFirst()
        }
        return placements
    }

    /// - Returns: Whether the line may have more strings.
    private mutating func readToken() -> Bool {
        guard let byte = rest.first, !byte.isOne(of: "\n#") else { return false }
        let next = rest.dropFirst().first
        switch byte {
        case "\"", "'": return readString()
        case _ where syntax == .call: break
        case _ where syntax == .xml: if byte == ">" { syntax = .unknown }
        case "<" where next?.isLetter == true && endsWithTag: syntax = .xml
        case "\\" where next == UInt8(ascii: "\n") && hasBracket && syntax == .data: rest.removeFirst()
        case "[", "{":
            hasBracket = true
            // The shell's `[` and `{` are followed by a blank.
            if next == UInt8(ascii: "\"") { syntax = .data }
        case "]", "}": break
        case ",": syntax = .data
        case ":", "=": guard syntax == .data else { return false }
        case "-" where next?.isBlank == true: startEntry()
        case "!", "&":
            // A tag or an anchor of YAML.
            rest = rest.drop { !$0.isWhitespace }
            return syntax == .data
        default: return readWord()
        }
        rest.removeFirst()
        return true
    }

    private mutating func startEntry() {
        syntax = .data
        if !hasBracket { entryColumn = rest.startIndex - lineStart }
    }

    private mutating func readWord() -> Bool {
        let word = rest.prefix { $0.isWordCharacter || $0.isOne(of: ".-+/") || $0 >= 0x80 }
        guard !word.isEmpty else { return false }
        let name = String(decoding: word, as: UTF8.self)
        let after = rest[word.endIndex...]
        let following = after.drop(while: \.isBlank)
        defer { rest = after }
        if after.starts(with: ":"), after.dropFirst().first?.isWhitespace != false {
            startEntry()
        } else if following.starts(with: ":=".utf8) {
            syntax = .data
        } else if after.first?.isBlank == true, following.starts(with: "= ".utf8), !hasBracket || syntax == .data {
            syntax = .data
        } else if after.starts(with: "("), !ShellWords.keywords.contains(name), name != "time",
            after.dropFirst().first(where: { !$0.isBlank })?.isOne(of: "()") == false
        {
            syntax = .call
        } else {
            // In YAML's brackets, an unquoted value may have several words.
            let isInList = hasBracket && syntax == .data && following.first?.isOne(of: "\"'=") == false
            return isInList || after.starts(with: ",") || Self.introducers.contains(name)
        }
        return true
    }

    private mutating func readString() -> Bool {
        guard let quote = ["\"\"\"", "'''", "\"", "'"].first(where: { rest.starts(with: $0.utf8) }) else {
            return false
        }
        let body = rest.dropFirst(quote.utf8.count)
        let isXML = syntax == .xml
        var end = body
        while !end.starts(with: quote.utf8) {
            guard let byte = end.popFirst() else { return false }
            if byte == "\\", !isXML, quote != "'" { end = end.dropFirst() }
        }
        let string = QuotedString(content: body[..<end.startIndex], quote: quote, isXML: isXML)
        let after = rest[string.endIndex...]
        guard isData(followedBy: after.first { !$0.isBlank } ?? UInt8(ascii: "\n")) else { return false }
        if syntax == .unknown { syntax = .data }
        strings.append(string)
        rest = after
        return true
    }

    /// Whether the string at the start of ``rest`` is data, and not a word of a command like `[ "a" = b ]`.
    private func isData(followedBy next: UInt8) -> Bool {
        let before = text[..<rest.startIndex]
        let endsValue = next.isOne(of: "\r\n,:;#]})")
        switch syntax {
        case .call: return true
        case .xml: return before.last == UInt8(ascii: "=")
        case .data: return endsValue
        case .unknown:
            if next.isOne(of: ",:") { return true }
            // The last item of a list, or a value on the line below its key.
            return endsValue && !hasBracket && before.last { !$0.isWhitespace }?.isOne(of: ",:[(") == true
        }
    }
}
