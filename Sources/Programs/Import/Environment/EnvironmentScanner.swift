internal import CommandLine
internal import Crypto

/// One assignment in a `.env` file, or a line that is not an assignment.
struct EnvironmentStatement {
    /// Nil if the line is not an assignment.
    var name: String?
    var value: Result<SecretBytes, InvalidValue>
    /// The line's unquoted tail, used to detect a value that continues on the next line. Nil if the line ends with a
    /// closing quotation mark.
    var trailingText: TextSlice?
    /// Whether the quotation marks are unbalanced, so that the following lines may belong to this statement.
    var hasBrokenQuotes = false
    /// Why the value may not be what was meant, and what to do. It does not name a referenced variable, because that
    /// name is part of the value.
    var doubt: String?

    static func invalidLine(_ line: TextSlice) -> EnvironmentStatement {
        let reason = "is not NAME=VALUE, with a name of letters, digits, '_', '-' and '.'"
        let advice = line.position(of: ": ") == nil ? "" : "; if the file is YAML, use 'conclave import yaml'"
        return EnvironmentStatement(value: .failure(InvalidValue(reason + advice)), trailingText: line)
    }
}

/// Splits a `.env` file into statements, by the rules of one tool. Values and shell syntax are parsed in the
/// `EnvironmentScanner+….swift` files.
struct EnvironmentScanner {
    /// Nil selects the value on which bash, python-dotenv and Node.js agree. In addition, `$NAME`, one-line JSON and
    /// text that no shell could read stay literal, and double quotes take `\n` and `\"`. Other syntax is rejected if
    /// tools disagree on it.
    let dialect: EnvironmentDialect?
    var cursor: TextCursor
    var valueBuilder: ValueBuilder
    /// Whether the scanner has stopped, because it found shell code that could set any variable.
    var hasHalted = false
    /// Whether the most recently parsed statements have a quotation mark that is not closed on its own line.
    var leavesQuoteOpen = false
    /// The names that earlier lines assign, including those whose values were rejected.
    private var assignedNames: Set<String> = []

    init(dialect: EnvironmentDialect?, cursor: TextCursor, valueBuilder: ValueBuilder) {
        self.dialect = dialect
        self.cursor = cursor
        self.valueBuilder = valueBuilder
    }

    /// The text from the cursor to the end of the line, without trailing whitespace.
    var line: TextSlice { cursor.rest.prefix { !isLineEnd(Unicode.Scalar($0)) }.trimmingEnd { $0.isOne(of: " \t\r") } }

    /// Moves past comments and empty lines.
    ///
    /// - Returns: Whether anything is left.
    mutating func skipToStatement() -> Bool {
        while true {
            cursor.take(while: { $0.isOne(of: " \t\r\n") })
            // Files that were concatenated have their byte order marks in the middle.
            if cursor.take("\u{FEFF}") { continue }
            guard cursor.peek == "#" else { return cursor.peek != nil }
            takeLine()
        }
    }

    /// Consumes one line, or all the lines of a quoted value, excluding the final line ending.
    mutating func takeStatements() -> [EnvironmentStatement] {
        leavesQuoteOpen = false
        if dialect == .shell { return takeShellLine() }
        let statement = takeAssignment()
        recordAssignment(statement)
        return [statement]
    }

    mutating func recordAssignment(_ statement: EnvironmentStatement) {
        guard let name = statement.name else { return }
        assignedNames.insert(name)
        valueBuilder.variables[name] = try? statement.value.get()
    }

    /// Returns the ``EnvironmentStatement/doubt`` for a value with a reference that stays text.
    ///
    /// Node.js expands nothing, but that does not rule out a reference, since frameworks such as Next.js expand later.
    func referenceDoubt(for raw: TextSlice, isSingleQuoted: Bool = false) -> String? {
        guard dialect == nil || dialect == .node else { return nil }
        // Single quotes are the usual way to protect a password's `$`, so only `${NAME}` counts in them.
        if hasVariableReference(raw, requiresBraces: isSingleQuoted) {
            let fillIn = "give --dialect compose or shell to fill it in"
            let advice =
                isSingleQuoted
                ? "use double quotes, and \(fillIn)" : "\(fillIn), or put the value in single quotes to keep the text"
            return "refers to an earlier variable, which only some tools fill in; " + advice
        }
        guard dialect == nil, !isSingleQuoted, Self.hasOutsideReference(raw) else { return nil }
        return "has a $NAME, which only some tools fill in; "
            + "write the value itself, or put it in single quotes to keep the text"
    }

    /// Whether a word of the text is `$` and a name that is hardly part of a password or a hash: `$DB_HOST`, `$HOME`.
    private static func hasOutsideReference(_ raw: TextSlice) -> Bool {
        let separators = " @:/=,;"
        let commonNames = ["HOME", "PATH", "PWD", "USER", "USERNAME", "PASSWORD", "HOST", "HOSTNAME", "PORT"]
        var text = TextCursor(raw)
        var startsWord = true
        while let character = text.next() {
            defer { startsWord = character.isOne(of: separators) }
            guard character == "$", startsWord else { continue }
            let name = text.take(while: \.isIdentifierCharacter)
            guard text.peek?.isOne(of: separators + ".?&-") != false else { continue }
            if commonNames.contains(where: { name.elementsEqual($0.utf8) }) { return true }
            let parts = name.split(separator: UInt8(ascii: "_"), omittingEmptySubsequences: false)
            if parts.count > 1, parts[0].count > 1, !parts.contains(where: \.isEmpty), name.isIdentifier,
                !name.characters.contains(where: \.isASCIILowercase)
            {
                return true
            }
        }
        return false
    }

    /// Whether the text contains `$NAME` or `${NAME` for a variable that an earlier line assigns.
    private func hasVariableReference(_ raw: TextSlice, requiresBraces: Bool) -> Bool {
        var text = TextCursor(raw)
        while let character = text.next() {
            guard character == "$", text.take("{") || !requiresBraces else { continue }
            let name = text.take(while: \.isIdentifierCharacter)
            if name.isIdentifier, assignedNames.contains(String(decoding: name, as: UTF8.self)) { return true }
        }
        return false
    }

    @discardableResult
    mutating func takeLine() -> TextSlice {
        let line = cursor.rest.prefix { !isLineEnd(Unicode.Scalar($0)) }
        cursor.position = line.endIndex
        return line
    }

    /// Consumes `word` and the blanks after it, if at least one blank follows.
    mutating func takeKeyword(_ word: String) -> Bool {
        guard cursor.take(word + " ") || cursor.take(word + "\t") else { return false }
        cursor.take(while: \.isSpaceOrTab)
        return true
    }

    /// Sets `leavesQuoteOpen` if `quoted`, the text between two quotation marks, spans several lines.
    mutating func markIfMultiline(in quoted: TextSlice) {
        if quoted.characters.contains(where: isLineEnd) { leavesQuoteOpen = true }
    }

    private func isLineEnd(_ character: Unicode.Scalar) -> Bool {
        character == "\n" || (character == "\r" && (dialect == nil || dialect == .pythonDotenv))
    }

    private mutating func takeAssignment() -> EnvironmentStatement {
        let line = self.line
        let allowsBlanks = dialect != .sops && dialect != .raw
        let isExported = allowsBlanks && takeKeyword("export")
        // In sops output, a name can be a key of any kind of document.
        let punctuation = dialect == .sops ? "-./@" : "-."
        let name = cursor.take(while: { $0.isIdentifierCharacter || $0.isOne(of: punctuation) })
        let isSpaced = allowsBlanks && !cursor.take(while: \.isSpaceOrTab).isEmpty
        if !name.isEmpty, cursor.take("=") || (dialect == .compose && cursor.take(": ")) {
            var statement = takeValue(isShellSyntax: name.isIdentifier && !isSpaced, isExported: isExported)
            statement.name = String(decoding: name, as: UTF8.self)
            return statement
        }
        // Even after an invalid name, a quoted value may span several lines.
        cursor.take(while: { !$0.isOne(of: "=\"'\r\n") })
        if cursor.take("=") { _ = takeValue(isShellSyntax: false, isExported: false) } else { takeLine() }
        return .invalidLine(line)
    }
}
