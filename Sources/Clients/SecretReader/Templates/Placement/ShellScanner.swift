/// Follows the quoting of a POSIX shell or Bash, to find the placeholders where a single-quoted word is not read as one.
///
/// `|shell` says that a shell reads the text, so all quotes count as the shell's, except those of a ``ConfigLine``.
/// For a placeholder without that filter, it reads only text that is surely a shell's, and ``ShellPlace`` has the rules.
struct ShellScanner {
    enum Context: Equatable {
        /// The script itself, `$(...)` or `(...)`. In an open `case`, a `)` ends a pattern.
        case commands(openCases: Int)
        case singleQuotes, dollarQuotes
        /// The text may have single quotes for a second shell, as in `ssh host "echo 'a b'"`.
        case doubleQuotes(isInInnerQuotes: Bool)
        /// The body of a here-document whose delimiter is not quoted.
        case hereDocument
        /// `${...}`. It takes a word if it is unquoted and has an operator like `:-`; offsets are arithmetic.
        case expansion(isQuoted: Bool, takesWord: Bool)
        case arithmetic(end: Unicode.Scalar)
    }

    private struct HereDocument {
        let delimiter: [UInt8]
        let isQuoted: Bool
        let stripsTabs: Bool
        /// Whether it belongs to HCL or a Dockerfile, where no shell expands the body before it runs.
        let isConfig: Bool
        /// Whether it is the input of a shell.
        let isScript: Bool
    }

    /// Limits the recursion into here-documents, backticks and strings.
    private static let depthMax = 4
    private static let beforeCRLF = Placement.invalid(
        reason: "ends a line with CRLF, and a shell would add the CR to the value; save the template with LF")

    private let text: Placement.Outline
    /// The last filter of the placeholders.
    private let filter: TemplateFilter?
    /// The filters before `shell`, whose output a second evaluation reads.
    private let previousFilters: [TemplateFilter]
    private let depth: Int
    /// Whether the whole text is known to be for a shell.
    private let isScript: Bool
    /// The column of the open YAML key or dash. A stray quote in its value ends with that value.
    private var entryColumn: Int?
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
    /// The placements in the commands that strings of another format hold, without those strings' own limits.
    private var stringPlacements: [Int: Placement] = [:]
    private lazy var lines = Set(text.lines)

    private var words: ShellWords {
        get { wordLists[wordLists.count - 1] }
        _modify { yield &wordLists[wordLists.count - 1] }
    }

    static func scan(_ outline: Placement.Outline, after previousFilters: [TemplateFilter]) -> [Int: Placement] {
        ShellScanner(scanning: outline, filter: .shell, after: previousFilters, depth: 0, in: nil).placements
    }

    /// Scans the commands in strings of another format, for a `shell` filter whose output is escaped for the string.
    static func scanStrings(in outline: Placement.Outline, after filters: [TemplateFilter]) -> [Int: Placement] {
        ShellScanner(scanning: outline, filter: .shell, after: filters, depth: 0, in: nil).stringPlacements.mapValues {
            // The string's reader may remove the cause, such as a CR.
            if case .invalid(let reason) = $0 { .fragile(reason: reason) } else { $0 }
        }
    }

    /// Scans for placeholders that do not end with `shell`: the whole of a script, or else the lines that set variables.
    static func scanUnescaped(_ outline: Placement.Outline, filter: TemplateFilter?, isScript: Bool) -> [Int: Placement]
    {
        var placements: [Int: Placement] = [:]
        for text in isScript ? [outline] : outline.lines.filter(isAssignment) {
            placements.merge(ShellScanner(scanning: text, filter: filter, after: [], depth: 0, in: nil).placements) {
                $1
            }
        }
        return placements
    }

    static func hasShellShebang(_ outline: Placement.Outline) -> Bool {
        let words = outline.prefix { $0 != "\n" }.split { $0.isWhitespace || $0 == "/" }
        return outline.starts(with: "#!".utf8)
            && words.contains { ShellWords.shells.contains(String(decoding: $0, as: UTF8.self)) }
    }

    /// Whether the line starts like `NAME="`, with a name in upper case, like `local name='`, or like `export name=`.
    private static func isAssignment(_ line: Placement.Outline) -> Bool {
        let command = line.drop(while: \.isBlank)
        let keyword = ["export ", "readonly ", "local ", "declare -x "].first { command.starts(with: $0.utf8) }
        let afterName = command.dropFirst(keyword?.utf8.count ?? 0).drop {
            $0.isWordCharacter && (keyword != nil || $0 < UInt8(ascii: "a"))
        }
        return (keyword == "export " ? ["="] : ["=\"", "='"]).contains { afterName.starts(with: $0.utf8) }
    }

    private init(
        scanning outline: Placement.Outline, filter: TemplateFilter?, after filters: [TemplateFilter], depth: Int,
        in start: Context?
    ) {
        allowsApostrophes = filter == .shell && !outline.starts(with: "#!".utf8)
        isScript = filter != .shell || start != nil || Self.hasShellShebang(outline)
        self.filter = filter
        previousFilters = filters
        self.depth = depth
        text = outline
        rest = outline
        if let start { contexts.append(start) }
        startLine()
        while let context = contexts.last, let byte = rest.popFirst() {
            read(byte, in: context)
            if byte == "\n" { startLine() }
        }
    }

    /// Scans a text that a shell reads separately from the text around it.
    private func scanNested(_ part: Placement.Outline, in start: Context? = nil) -> [Int: Placement] {
        guard part.contains(Placement.marker) else { return [:] }
        guard depth < Self.depthMax else {
            let placement = Placement.fragile(
                reason: "is nested too deeply to be checked; move it to a separate script",
                forbidden: ShellSyntax.unquoted)
            return Dictionary(uniqueKeysWithValues: part.markers.map { ($0, placement) })
        }
        return ShellScanner(scanning: part, filter: filter, after: previousFilters, depth: depth + 1, in: start)
            .placements
    }

    /// Consumes the start of the line if it has strings of another format, such as YAML.
    private mutating func startLine() {
        let content = rest.drop(while: \.isBlank)
        guard !isScript, content.first?.isWhitespace == false else { return }
        if let column = entryColumn, rest.count - content.count <= column {
            entryColumn = nil
            contexts = [.commands(openCases: 0)]
            wordLists = [ShellWords()]
            isAtWordStart = true
            isAtCommandStart = true
        }
        guard contexts == [.commands(openCases: 0)] else { return }
        let line = ConfigLine(in: text, at: rest.startIndex)
        entryColumn = line.entryColumn ?? entryColumn
        for string in line.strings {
            let command = string.unescaped
            let inner = scanNested(command)
            for (index, innerIndex) in zip(string.content.markers, command.markers) {
                stringPlacements[index] = inner[innerIndex]
                placements[index] = Self.nest(inner[innerIndex], in: string.placement)
            }
            if string.hasEscapes { placements.merge(Placement.escapedMarkers(in: string.content)) { $1 } }
        }
        rest = text[line.endIndex...]
    }

    /// Forbids what either reader interprets. The inner reader's advice comes first.
    private static func nest(_ inner: Placement?, in outer: Placement) -> Placement {
        switch inner {
        case .fragile, .unescaped: inner?.alsoForbidding(outer.forbidden) ?? outer
        default: outer.alsoForbidding(inner?.forbidden ?? [])
        }
    }

    private mutating func read(_ byte: UInt8, in context: Context) {
        if case .commands = context { followWords(byte) }
        if byte == Placement.marker {
            let placement = filter == .shell ? placement(in: context) : unescapedPlacement(in: context)
            placements[rest.startIndex - 1] = placement
        }
        if words.isInScript { followScript(byte, in: context) }
        if byte == "\\", context != .singleQuotes {
            if rest.first == Placement.marker {
                guard filter == .shell else { return }
                placements[rest.startIndex] = .afterBackslash
            }
            if !rest.starts(with: "\n") { isAtWordStart = false }
            rest = rest.dropFirst()
            return
        }
        switch context {
        case .singleQuotes, .dollarQuotes: if byte == "'" { close() }
        case .hereDocument: if byte != "\"" { openNested(byte, isQuoted: true) }
        case .doubleQuotes(let isInInnerQuotes):
            if byte == "\"" {
                close()
            } else if byte == "'" {
                let isInWord = previousByte?.isLetter == true && !(words.isInScript && hasQuoteLaterInLine)
                contexts[contexts.count - 1] = .doubleQuotes(isInInnerQuotes: !isInInnerQuotes && !isInWord)
            } else {
                openNested(byte, isQuoted: true)
            }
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
        // `>&`, `<&`, `>|` and `&>` are redirections.
        if byte.isOne(of: "&|"), previousByte?.isOne(of: "<>") == true { return }
        if byte == "&", rest.starts(with: ">") { return }
        if byte.isOne(of: "\n;&|") { return words.endCommand() }
        guard isAtWordStart, !byte.endsShellWord, byte != "\\" || !rest.starts(with: "\n") else { return }
        let word = text[(rest.startIndex - 1)...].prefix { !$0.endsShellWord }
        let isRedirection = textBefore.last { !$0.isOne(of: " \t&|") }?.isOne(of: "<>") == true
        for index in words.startWord(word, isRedirection: isRedirection) { placements[index] = ShellWords.arithmetic }
    }

    /// Collects the text that a second evaluation reads. A `_` stands for a value that the first shell inserts.
    private mutating func followScript(_ byte: UInt8, in context: Context) {
        let unknown = UInt8(ascii: "_")
        switch (context, byte) {
        case (.expansion, _), (.arithmetic, _): break
        case (.commands, "'"), (.commands, "\""), (.singleQuotes, "'"), (.dollarQuotes, "'"), (.doubleQuotes, "\""):
            break
        case _ where byte == Placement.marker: words.script.append(unknown)
        case (.singleQuotes, _): words.script.append(byte)
        case (_, "\\"):
            guard let next = rest.first, next != "\n" else { return }
            if case .doubleQuotes = context, !next.isOne(of: "$`\"\\") { words.script.append(byte) }
            words.script.append(next)
        default: words.script.append(byte.isOne(of: "$`") ? unknown : byte)
        }
    }

    /// Scans the script of `eval`, `trap` or `sh -c` up to and including the current placeholder.
    private func scanScript() -> ShellScanner? {
        guard words.isInScript, depth < Self.depthMax else { return nil }
        let script = Array("#!/bin/sh\n".utf8) + words.script + [Placement.marker]
        return ShellScanner(
            scanning: script[...], filter: filter, after: previousFilters.dropLast(), depth: depth + 1, in: nil)
    }

    private func unescapedPlacement(in context: Context) -> Placement? {
        let place = ShellPlace(
            text: text, index: rest.startIndex - 1, filter: filter, isInAssignment: words.isInAssignment)
        if place.endsLineWithCRLF, context != .hereDocument { return Self.beforeCRLF }
        let outer = place.placement(in: context)
        guard let script = scanScript(), let inner = script.placements[script.text.endIndex - 1] else { return outer }
        return ShellPlace.placement(words.scriptAdvice, inner.forbidden + (outer?.forbidden ?? []))
    }

    private mutating func placement(in context: Context) -> Placement? {
        switch context {
        case .commands, .expansion(isQuoted: false, takesWord: true):
            guard !rest.starts(with: "\r") else { return Self.beforeCRLF }
            if previousFilters.last == .shell, let script = scanScript() {
                return script.placements[script.text.endIndex - 1]
            }
            let syntax = scriptSyntax
            return words.placeMarker(at: rest.startIndex - 1, scriptSyntax: syntax)
        case .singleQuotes, .dollarQuotes:
            // The filter's own quotes leave the value unquoted, and turn a final $ into $'...'.
            return insideQuotes("'", forbidden: words.unquotedSyntax + ["$'"] + scriptSyntax)
        case .doubleQuotes(let isInInnerQuotes):
            return insideQuotes(
                "\"", forbidden: isInInnerQuotes ? words.unquotedSyntax + ["$'"] : inDoubleQuotes)
        case .expansion(isQuoted: true, _):
            return .fragile(
                reason: "is inside a quoted ${...}, where its quotes stay, and a shell could run the value; "
                    + #"assign it to a variable: A={{secret:NAME|shell}}; app "${B:-$A}""#,
                forbidden: inDoubleQuotes + ["}"])
        case .hereDocument:
            return .fragile(
                reason: "cannot protect a value in a here-document, where a shell could run it; "
                    + "if the text is a script, quote the delimiter, like <<'EOF', "
                    + "or else assign A={{secret:NAME|shell}} above it and write ${A}",
                forbidden: ShellSyntax.inHereDocument)
        case .arithmetic, .expansion: return ShellWords.arithmetic
        }
    }

    /// Inside double quotes, the filter's quotes reach the program, unless that is a shell which removes them.
    private var inDoubleQuotes: [String] {
        let isReadAgain = wordLists.contains { $0.isInScript || $0.hasSecondShell }
        return ShellSyntax.inDoubleQuotes + (isReadAgain ? [] : [Placement.everyValue])
    }

    private func insideQuotes(_ quote: String, forbidden: [String]) -> Placement {
        let advice =
            words.isInScript
            ? words.scriptAdvice
            : "close the quotes around it, like \(quote)a \(quote){{secret:NAME|shell}}\(quote) b\(quote), "
                + "with |shell|shell if a second shell reads it, as with ssh or su"
        let tomlAdvice = #"; in TOML, write key = "app {{secret:NAME|shell|json-unquoted}}", with spaces around ="#
        return .fragile(
            reason: "adds the quotes itself; inside other quotes, they may reach the program, "
                + "and a shell could run the value; " + advice
                + (!isScript && words.isInAssignment ? tomlAdvice : ""),
            forbidden: forbidden)
    }

    /// What `eval` or `sh -c` interprets at this placeholder, after the first shell has removed the filter's quotes.
    private var scriptSyntax: [String] {
        guard words.isInScript, previousFilters.last != .shell else { return [] }
        let innerContext = scanScript().flatMap { $0.words.isInScript ? nil : $0.contexts.last }
        if innerContext == .singleQuotes { return [ShellSyntax.singleQuote] }
        if previousFilters.last?.addsQuotes == true { return ShellSyntax.expansions }
        if case .doubleQuotes = innerContext { return ShellSyntax.inDoubleQuotes + ShellSyntax.finalBackslashes }
        let previous = textBefore.last { !$0.isOne(of: "'\"") }
        if previous?.isBlank == true { return words.unquotedSyntax + ShellSyntax.atWordStart }
        return words.unquotedSyntax + (previous == UInt8(ascii: "=") ? ShellSyntax.homeDirectories : [])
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

    /// The text before the byte that is being read.
    private var textBefore: Placement.Outline { text[..<(rest.startIndex - 1)] }
    private var previousByte: UInt8? { textBefore.last }
    private var hasQuoteLaterInLine: Bool { rest.first { $0.isOne(of: "'\n") } == UInt8(ascii: "'") }
    private var isApostrophe: Bool { allowsApostrophes && previousByte?.isLetter == true && !hasQuoteLaterInLine }

    /// Enters the quotes or the substitution that this byte opens, if any.
    private mutating func openNested(_ byte: UInt8, isQuoted: Bool) {
        switch byte {
        case "\"": contexts.append(.doubleQuotes(isInInnerQuotes: false))
        case "'" where !isQuoted: contexts.append(.singleQuotes)
        case "`": readBackticks(isQuoted: isQuoted)
        case "$" where skip("$"): break
        case "$" where skip("("): openParenthesis(ShellWords())
        case "$" where skip("["): contexts.append(.arithmetic(end: "]"))
        case "$" where !isQuoted && skip("'"): contexts.append(.dollarQuotes)
        case "$" where skip("{"):
            let afterName = rest.drop { $0.isWordCharacter }
            let takesWord =
                afterName.starts(with: ":")
                ? afterName.dropFirst().first?.isOne(of: "-=+?") : afterName.first?.isOne(of: "-=+?#%/")
            // Double quotes around the expansion do not apply to a pattern or its replacement.
            let takesPattern = afterName.count < rest.count && afterName.first?.isOne(of: "#%/") == true
            contexts.append(.expansion(isQuoted: isQuoted && !takesPattern, takesWord: takesWord == true))
        case "$" where filter == .shell && !isQuoted && rest.first == Placement.marker:
            placements[rest.startIndex] = .fragile(
                reason: "follows a $, which can change the value; write \\$", forbidden: ["\\"])
            rest.removeFirst()
        default: break
        }
    }

    private mutating func readBackticks(isQuoted: Bool) {
        let start = rest.startIndex
        while let byte = rest.first, byte != "`" { rest = rest.dropFirst(byte == "\\" ? 2 : 1) }
        let body = text[start..<rest.startIndex]
        rest = rest.dropFirst()
        // The scan does not follow escaped quotes and backticks, inside which a value may expand.
        let hasEscapedQuotes = body.contains("\\`".utf8) || (isQuoted && body.contains("\\\"".utf8))
        let outer = Placement.fragile(
            reason: "cannot protect a value inside backticks; use $(...)",
            forbidden: hasEscapedQuotes
                ? ShellSyntax.inDoubleQuotes : ShellSyntax.inBackticks + (isQuoted ? ["\\\""] : []))
        let inner = scanNested(body)
        for index in body.markers {
            placements[index] =
                filter == .shell
                ? Self.nest(inner[index], in: outer)
                : ShellPlace.placement(
                    "use $(...) for the backticks, and |shell", outer.forbidden + (inner[index]?.forbidden ?? []))
        }
        if filter == .shell { placements.merge(Placement.escapedMarkers(in: body)) { $1 } }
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
        let isConfig = !isScript && [" = <", "RUN <"].contains { textBefore.suffix($0.count).elementsEqual($0.utf8) }
        let stripsTabs = skip("-")
        rest = rest.drop(while: \.isBlank)
        var quote: UInt8?
        let word = rest.prefix { byte in
            if byte == quote { quote = nil } else if quote == nil, byte.isOne(of: "'\"") { quote = byte }
            return byte != "\n" && (quote != nil || !byte.isOne(of: " \t;&|()<>"))
        }
        rest = rest[word.endIndex...]
        if filter == .shell { place(.fragile(reason: "seems to be the delimiter of a here-document"), in: word) }
        let delimiter = Array(word.filter { !$0.isOne(of: "'\"\\") })
        if !word.isEmpty {
            pendingDocuments.append(
                HereDocument(
                    delimiter: delimiter, isQuoted: delimiter.count < word.count, stripsTabs: stripsTabs,
                    isConfig: isConfig, isScript: words.runsInput))
        }
    }

    private mutating func skipHereDocuments() {
        for document in pendingDocuments {
            // In a script that is embedded in YAML, the delimiter is indented like every line.
            let isEmbedded = !lines.contains(document.delimiter[...])
            var body = rest.prefix(0)
            while !rest.isEmpty {
                let line = rest.prefix { $0 != "\n" }
                rest = rest[line.endIndex...].dropFirst()
                let unindented = line.drop { $0 == " " ? isEmbedded : $0 == "\t" && document.stripsTabs }
                if unindented.elementsEqual(document.delimiter) { break }
                body = text[body.startIndex..<rest.startIndex]
            }
            readBody(body, of: document, isEmbedded: isEmbedded)
        }
        pendingDocuments = []
    }

    /// The body of a here-document may be a script for another shell, so its own quotes count too.
    private mutating func readBody(_ body: Placement.Outline, of document: HereDocument, isEmbedded: Bool) {
        let delimiter = String(decoding: document.delimiter, as: UTF8.self)
        let isExpanded = !document.isQuoted && !document.isConfig
        var terminators = ["\n\(delimiter)\n"]
        if isEmbedded { terminators.append(document.isConfig ? " \(delimiter)\n" : "\n") }
        if document.stripsTabs { terminators.append("\n\t") }
        if filter != .shell {
            let (start, end) = (Placement.start, Placement.end)
            terminators += ["\(start)\(delimiter)\n", "\n\(delimiter)\(end)", start + delimiter + end]
        }
        // A line continuation could join two halves of the delimiter.
        if isExpanded { terminators.append(ShellSyntax.lineContinuation) }
        let outer = Placement.forbids(
            terminators, reason: "has a line that would end the here-document, or lose its tabs there; use |base64")
        let expanded = isExpanded ? scanNested(body, in: .hereDocument) : [:]
        let isCommands = filter == .shell || document.isScript || Self.hasShellShebang(body)
        let inner = isCommands ? scanNested(body) : filter == nil ? ConfigLine.scanUnfiltered(body) : [:]
        for index in body.markers {
            if isExpanded {
                placements[index] =
                    expanded[index]?.alsoForbidding(terminators + (inner[index]?.forbidden ?? [])) ?? outer
            } else {
                placements[index] = inner[index]?.alsoForbidding(terminators) ?? outer
            }
        }
    }

    private mutating func place(_ placement: Placement, in part: Placement.Outline) {
        for index in part.markers { placements[index] = placement }
    }
}

extension UInt8 {
    var endsShellWord: Bool { isOne(of: " \t\n;&|()<>") }
}
