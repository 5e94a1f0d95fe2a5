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
    private var rest: Placement.Outline
    private var contexts = [Context.commands(openCases: 0)]
    /// Here-documents whose bodies start on the next line.
    private var pendingDocuments: [HereDocument] = []
    private var isAtWordStart = true
    private var isAtCommandStart = true
    private var placements: [Int: Placement] = [:]
    private lazy var lines = Set(text.lines)

    static func scan(_ outline: Placement.Outline) -> [Int: Placement] {
        let scanner = ShellScanner(scanning: outline)
        // A quote that never closes means that the file is no script, but has commands on some of its lines.
        let isScript = scanner.contexts.count == 1 || outline.starts(with: "#!".utf8)
        return isScript ? scanner.placements : scanEachLine(outline)
    }

    private static func scanEachLine(_ outline: Placement.Outline) -> [Int: Placement] {
        outline.lines.filter { $0.contains(Placement.marker) }.reduce(into: [:]) { placements, line in
            placements.merge(ShellScanner(scanning: line).placements) { $1 }
        }
    }

    private init(scanning outline: Placement.Outline) {
        text = outline
        rest = outline
        while let context = contexts.last, let byte = rest.popFirst() { read(byte, in: context) }
    }

    private mutating func read(_ byte: UInt8, in context: Context) {
        if byte == Placement.marker { placements[rest.startIndex - 1] = placement(in: context) }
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

    private func placement(in context: Context) -> Placement? {
        switch context {
        case .commands, .expansion(isQuoted: false, takesWord: true):
            !rest.starts(with: "\r")
                ? nil
                : .invalid(
                    reason:
                        "ends a line with CRLF, and a shell would add the CR to the value; save the template with LF")
        case .singleQuotes, .doubleQuotes, .dollarQuotes, .expansion(isQuoted: true, _):
            .invalid(
                reason: "adds the quotes itself, and inside other quotes a shell could run the value; "
                    + #"close them around the placeholder, like "a"{{secret:NAME|shell}}"b""#)
        case .backticks: .invalid(reason: "cannot protect a value inside backticks; use $(...)")
        case .arithmetic, .expansion: .invalid(reason: "cannot protect a value that a shell evaluates as arithmetic")
        }
    }

    private mutating func readCommand(_ byte: UInt8, openCases: Int) {
        let startsWord = isAtWordStart
        let startsCommand = isAtCommandStart
        isAtWordStart = byte.isOne(of: " \t\n;&|()<>")
        isAtCommandStart = byte.isOne(of: "\n;&|(){!") || (byte.isBlank && startsCommand)
        switch byte {
        case "#" where startsWord: skipComment()
        case "\n": skipHereDocuments()
        case "<" where skip("<<"): break
        case "<" where skip("<"): readDelimiter()
        case "(": openParenthesis()
        case ")": if openCases == 0, contexts.count > 1 { close() }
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

    /// Enters the quotes or the substitution that this byte opens, if any.
    private mutating func openNested(_ byte: UInt8, isQuoted: Bool) {
        switch byte {
        case "\"": contexts.append(.doubleQuotes)
        case "'" where !isQuoted: contexts.append(.singleQuotes)
        case "`": contexts.append(.backticks)
        case "$" where skip("$"): break
        case "$" where skip("("): openParenthesis()
        case "$" where skip("["): contexts.append(.arithmetic(end: "]"))
        case "$" where !isQuoted && skip("'"): contexts.append(.dollarQuotes)
        case "$" where skip("{"):
            let afterName = rest.drop { $0.isWordCharacter }
            let takesWord =
                afterName.starts(with: ":")
                ? afterName.dropFirst().first?.isOne(of: "-=+?") : afterName.first?.isOne(of: "-=+?#%/")
            contexts.append(.expansion(isQuoted: isQuoted, takesWord: takesWord == true))
        case "$" where !isQuoted && rest.first == Placement.marker:
            placements[rest.startIndex] = .invalid(reason: "cannot follow a $, which would change the value; write \\$")
            rest.removeFirst()
        default: break
        }
    }

    private mutating func openParenthesis() {
        contexts += skip("(") ? [.arithmetic(end: ")"), .arithmetic(end: ")")] : [.commands(openCases: 0)]
        isAtWordStart = true
        isAtCommandStart = true
    }

    private mutating func close() {
        contexts.removeLast()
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
            .forbids("\n", reason: "has a line break, which would end the comment; remove the placeholder"), in: comment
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
        place(.invalid(reason: "cannot be the delimiter of a here-document"), in: word)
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
                readDocumentLine(line, isQuoted: document.isQuoted)
            }
        }
        pendingDocuments = []
    }

    /// A quoted here-document is copied unchanged, so it may hold a script for another shell.
    private mutating func readDocumentLine(_ line: Placement.Outline, isQuoted: Bool) {
        guard isQuoted else {
            let reason =
                "cannot protect a value in a here-document, where a shell could run it; quote the delimiter, like <<'EOF'"
            return place(.invalid(reason: reason), in: line)
        }
        place(.forbids("\n", reason: "has a line break, which could end the here-document; use |base64"), in: line)
        placements.merge(Self.scanEachLine(line)) { $1 }
    }

    private mutating func place(_ placement: Placement, in part: Placement.Outline) {
        for index in part.indices where part[index] == Placement.marker { placements[index] = placement }
    }
}
