/// Follows the quoting of a POSIX shell or Bash, to find the placeholders where a single-quoted word is not read as one.
struct ShellScanner {
    private enum Context: Equatable {
        /// The script itself, `$(...)` or `(...)`. In an open `case`, a `)` ends a pattern.
        case commands(openCases: Int)
        case singleQuotes, doubleQuotes, dollarQuotes, backticks
        /// `${...}`. It takes a word if it is unquoted and has an operator like `:-`; offsets are arithmetic.
        case expansion(isQuoted: Bool, takesWord: Bool)
        case arithmetic(end: Unicode.Scalar)
    }

    private struct HereDocument {
        let delimiter: [UInt8]
        let isQuoted: Bool
        let stripsTabs: Bool
    }

    private let text: Placement.Outline
    /// Whether a `'` after a letter is an apostrophe, unless its line has another. A file without `#!` may have prose.
    private let allowsApostrophes: Bool
    private var rest: Placement.Outline
    private var contexts = [Context.commands(openCases: 0)]
    /// One for each `commands` in `contexts`.
    private var wordLists = [ShellWords()]
    /// Here-documents whose bodies start on the next line.
    private var pendingDocuments: [HereDocument] = []
    private var isAtWordStart = true
    private var isAtCommandStart = true
    private var placements: [Int: Placement] = [:]
    private lazy var lines = Set(text.lines)

    private var words: ShellWords {
        get { wordLists[wordLists.count - 1] }
        _modify { yield &wordLists[wordLists.count - 1] }
    }

    static func scan(_ outline: Placement.Outline) -> [Int: Placement] {
        var placements = ShellScanner(scanning: outline).placements
        guard !hasShellShebang(outline) else { return placements }
        // The quotes may belong to another format, such as YAML, which passes the value on intact.
        for line in outline.lines where !isQuotedAssignment(line) {
            for index in line.indices where line[index] == Placement.marker {
                if case .suspect(let reason, _) = placements[index] { placements[index] = .suspect(reason: reason) }
            }
        }
        return placements
    }

    /// For a filter that escapes nothing for a shell: in lines that a shell reads, the value must not expand.
    static func forbidExpansions(in outline: Placement.Outline) -> [Int: Placement] {
        let reason = "has a $ or `, which a shell would expand or run; use |shell, outside of quotes"
        let isScript = hasShellShebang(outline)
        var placements: [Int: Placement] = [:]
        for line in outline.lines where isScript || isQuotedAssignment(line) {
            for index in line.indices where line[index] == Placement.marker {
                placements[index] = .forbids(["$", "`"], reason: reason)
            }
        }
        return placements
    }

    private static func hasShellShebang(_ outline: Placement.Outline) -> Bool {
        let words = outline.prefix { $0 != "\n" }.split { $0.isWhitespace || $0 == "/" }
        return outline.starts(with: "#!".utf8)
            && words.contains { ShellWords.shells.contains(String(decoding: $0, as: UTF8.self)) }
    }

    /// Whether the line starts like `NAME="`, with a name in upper case, or like `export name='`.
    private static func isQuotedAssignment(_ line: Placement.Outline) -> Bool {
        let command = line.drop(while: \.isBlank)
        let keyword = ["export ", "readonly ", "local ", "declare -x "].first { command.starts(with: $0.utf8) }
        let afterName = command.dropFirst(keyword?.utf8.count ?? 0).drop {
            $0.isWordCharacter && (keyword != nil || $0 < UInt8(ascii: "a"))
        }
        return ["=\"", "='"].contains { afterName.starts(with: $0.utf8) }
    }

    private init(scanning outline: Placement.Outline) {
        allowsApostrophes = !outline.starts(with: "#!".utf8)
        text = outline
        rest = outline
        while let context = contexts.last, let byte = rest.popFirst() { read(byte, in: context) }
    }

    private mutating func read(_ byte: UInt8, in context: Context) {
        if case .commands = context { followWords(byte) }
        if byte == Placement.marker {
            let placement = placement(in: context)
            placements[rest.startIndex - 1] = placement
        }
        if byte == "\\", context != .singleQuotes {
            if rest.first == Placement.marker { placements[rest.startIndex] = .afterBackslash }
            if !rest.starts(with: "\n") { isAtWordStart = false }
            rest = rest.dropFirst()
            return
        }
        switch context {
        case .singleQuotes, .dollarQuotes: if byte == "'" { close() }
        case .backticks: if byte == "`" { close() }
        case .doubleQuotes: if byte == "\"" { close() } else { openNested(byte, isQuoted: true) }
        case .expansion(let isQuoted, _): if byte == "}" { close() } else { openNested(byte, isQuoted: isQuoted) }
        case .arithmetic(let end):
            if byte == end {
                close()
            } else if byte.isOne(of: "([") {
                contexts.append(.arithmetic(end: byte == "(" ? ")" : "]"))
            } else {
                openNested(byte, isQuoted: true)
            }
        case .commands(let openCases): readCommand(byte, openCases: openCases)
        }
    }

    private mutating func followWords(_ byte: UInt8) {
        if byte.isOne(of: "\n;&|") { return words.endCommand() }
        guard isAtWordStart, !byte.endsShellWord, byte != "\\" || !rest.starts(with: "\n") else { return }
        let word = text[(rest.startIndex - 1)...].prefix { !$0.endsShellWord }
        for index in words.startWord(word) { placements[index] = ShellWords.arithmetic }
    }

    private mutating func placement(in context: Context) -> Placement? {
        switch context {
        case .commands, .expansion(isQuoted: false, takesWord: true):
            guard !rest.starts(with: "\r") else {
                return .invalid(
                    reason:
                        "ends a line with CRLF, and a shell would add the CR to the value; save the template with LF")
            }
            return words.placeMarker(at: rest.startIndex - 1)
        case .singleQuotes, .doubleQuotes, .dollarQuotes, .expansion(isQuoted: true, _):
            let advice =
                words.isInScript
                ? ShellWords.scriptAdvice : #"assign it to a variable, like A={{secret:NAME|shell}}, and use "$A""#
            // Inside single quotes, the filter's own quotes leave the value unquoted.
            let terminators =
                [.singleQuotes, .dollarQuotes].contains(context) ? " \t\n;&|<>()\\".map { String($0) } : ["\""]
            return .suspect(
                reason: "adds the quotes itself, and inside other quotes a shell could run the value; " + advice,
                forbidden: ShellWords.substitutions + terminators)
        case .backticks:
            return .suspect(reason: "cannot protect a value inside backticks; use $(...)", forbidden: ["`"])
        case .arithmetic, .expansion: return ShellWords.arithmetic
        }
    }

    private mutating func readCommand(_ byte: UInt8, openCases: Int) {
        let startsWord = isAtWordStart
        let startsCommand = isAtCommandStart
        isAtWordStart = byte.endsShellWord
        isAtCommandStart = byte.isOne(of: "\n;&|(){!") || (byte.isBlank && startsCommand)
        switch byte {
        case "#" where startsWord: skipComment()
        case "\n": skipHereDocuments()
        case "<" where skip("<<"): break
        case "<" where skip("<"): readDelimiter()
        case "(": openParenthesis(words.parenthesized(isAssigned: previousByte == UInt8(ascii: "=")))
        case ")": if openCases == 0, contexts.count > 1 { close() } else { words.endCommand() }
        case "[" where startsWord && words.isInArray: contexts.append(.arithmetic(end: "]"))
        case "'" where isApostrophe: break
        case _ where byte.isLetter && startsWord && startsCommand:
            let word = text[(rest.startIndex - 1)...].prefix { $0.isWordCharacter }
            rest = text[word.endIndex...]
            if skip("[") { return contexts.append(.arithmetic(end: "]")) }
            guard rest.first?.isOne(of: " \t\n;)") == true else { return }
            switch String(decoding: word, as: UTF8.self) {
            case "case": contexts[contexts.count - 1] = .commands(openCases: openCases + 1)
            case "esac": contexts[contexts.count - 1] = .commands(openCases: max(openCases - 1, 0))
            case "if", "then", "elif", "else", "while", "until", "do": isAtCommandStart = true
            default: break
            }
        default: openNested(byte, isQuoted: false)
        }
    }

    /// The byte before the one that is being read.
    private var previousByte: UInt8? { text[..<(rest.startIndex - 1)].last }

    private var isApostrophe: Bool {
        allowsApostrophes && previousByte?.isLetter == true
            && rest.first { $0.isOne(of: "'\n") } != UInt8(ascii: "'")
    }

    /// Enters the quotes or the substitution that this byte opens, if any.
    private mutating func openNested(_ byte: UInt8, isQuoted: Bool) {
        switch byte {
        case "\"": contexts.append(.doubleQuotes)
        case "'" where !isQuoted: contexts.append(.singleQuotes)
        case "`": contexts.append(.backticks)
        case "$" where skip("$"): break
        case "$" where skip("("): openParenthesis(ShellWords())
        case "$" where skip("["): contexts.append(.arithmetic(end: "]"))
        case "$" where !isQuoted && skip("'"): contexts.append(.dollarQuotes)
        case "$" where skip("{"):
            let afterName = rest.drop { $0.isWordCharacter }
            let takesWord =
                afterName.starts(with: ":")
                ? afterName.dropFirst().first?.isOne(of: "-=+?") : afterName.first?.isOne(of: "-=+?#%/")
            contexts.append(.expansion(isQuoted: isQuoted, takesWord: takesWord == true))
        case "$" where !isQuoted && rest.first == Placement.marker:
            placements[rest.startIndex] = .suspect(
                reason: "follows a $, which can change the value; write \\$", forbidden: ["\\"])
            rest.removeFirst()
        default: break
        }
    }

    private mutating func openParenthesis(_ innerWords: ShellWords) {
        if skip("(") {
            contexts += [.arithmetic(end: ")"), .arithmetic(end: ")")]
        } else {
            contexts.append(.commands(openCases: 0))
            wordLists.append(innerWords)
        }
        isAtWordStart = true
        isAtCommandStart = true
    }

    private mutating func close() {
        if case .commands = contexts.removeLast() { wordLists.removeLast() }
        isAtWordStart = false
        isAtCommandStart = false
    }

    private mutating func skip(_ expected: String) -> Bool {
        guard rest.starts(with: expected.utf8) else { return false }
        rest.removeFirst(expected.utf8.count)
        return true
    }

    private mutating func skipComment() {
        let comment = rest.prefix { $0 != "\n" }
        place(
            .forbids(["\n"], reason: "has a line break, which would end the comment; remove the placeholder"),
            in: comment
        )
        rest = rest[comment.endIndex...]
    }

    private mutating func readDelimiter() {
        // `<<:` is YAML's merge key.
        guard !rest.starts(with: ":") else { return }
        let stripsTabs = skip("-")
        rest = rest.drop(while: \.isBlank)
        var quote: UInt8?
        let word = rest.prefix { byte in
            if byte == quote { quote = nil } else if quote == nil, byte.isOne(of: "'\"") { quote = byte }
            return byte != "\n" && (quote != nil || !byte.isOne(of: " \t;&|()<>"))
        }
        rest = rest[word.endIndex...]
        place(.suspect(reason: "seems to be the delimiter of a here-document"), in: word)
        let delimiter = Array(word.filter { !$0.isOne(of: "'\"\\") })
        if !word.isEmpty {
            pendingDocuments.append(
                HereDocument(delimiter: delimiter, isQuoted: delimiter.count < word.count, stripsTabs: stripsTabs))
        }
    }

    private mutating func skipHereDocuments() {
        for document in pendingDocuments {
            // In a script that is embedded in YAML, the delimiter is indented like every line.
            let isEmbedded = !lines.contains(document.delimiter[...])
            while !rest.isEmpty {
                let line = rest.prefix { $0 != "\n" }
                rest = rest[line.endIndex...].dropFirst()
                let unindented = line.drop { $0 == " " ? isEmbedded : $0 == "\t" && document.stripsTabs }
                if unindented.elementsEqual(document.delimiter) { break }
                readLine(line, of: document, isEmbedded: isEmbedded)
            }
        }
        pendingDocuments = []
    }

    /// A quoted here-document is copied unchanged, so it may hold a script for another shell.
    private mutating func readLine(_ line: Placement.Outline, of document: HereDocument, isEmbedded: Bool) {
        guard line.contains(Placement.marker) else { return }
        let endLine = isEmbedded ? "\n" : "\n\(String(decoding: document.delimiter, as: UTF8.self))\n"
        let terminators = [endLine] + (document.stripsTabs ? ["\n\t"] : [])
        guard document.isQuoted else {
            let reason =
                "cannot protect a value in a here-document, where a shell could run it; quote the delimiter, like <<'EOF'"
            // A line continuation could join two halves of the delimiter.
            let forbidden = ShellWords.substitutions + terminators + ["\\\n"]
            return place(.suspect(reason: reason, forbidden: forbidden), in: line)
        }
        let reason = "has a line that would end the here-document, or lose its tabs there; use |base64"
        place(.forbids(terminators, reason: reason), in: line)
        placements.merge(Self.scan(line)) { _, inner in
            guard case .suspect(let reason, let forbidden) = inner else { return inner }
            return .suspect(reason: reason, forbidden: forbidden + terminators)
        }
    }

    private mutating func place(_ placement: Placement, in part: Placement.Outline) {
        for index in part.indices where part[index] == Placement.marker { placements[index] = placement }
    }
}

extension UInt8 {
    fileprivate var endsShellWord: Bool { isOne(of: " \t\n;&|()<>") }
}
