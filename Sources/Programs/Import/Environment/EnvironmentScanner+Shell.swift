internal import CommandLine

/// Parses assignments as bash does. Nothing is executed: a value that depends on a command or on the environment is
/// rejected.
extension EnvironmentScanner {
    /// Commands that can set variables or control which lines are executed.
    private static let controlCommands = [
        ".", "!", "{", "}", "[[", "alias", "builtin", "case", "command", "coproc", "declare", "do", "done", "elif",
        "else", "esac", "eval", "exec",
        "exit", "export", "fi", "for", "function", "getopts", "if", "let", "local", "mapfile", "printf", "read",
        "readarray", "readonly", "return",
        "select", "shopt", "source", "then", "time", "trap", "typeset", "unset", "until", "while",
    ]
    private static let commandSubstitutionReason =
        "has a command in it, which is not run; write the value itself, in single quotes"

    mutating func takeShellLine() -> [EnvironmentStatement] {
        let line = self.line
        var statements: [EnvironmentStatement] = []
        repeat { statements += takeCommand(in: line) } while !hasHalted && cursor.take(";")
        guard hasHalted else { return statements }
        cursor.position = cursor.text.endIndex
        let reason =
            "is shell code that is not run, or has an open quote; the rest of the file is not read. Leave only assignments in it"
        return statements + [EnvironmentStatement(value: .failure(InvalidValue(reason)))]
    }

    private mutating func takeCommand(in line: TextSlice) -> [EnvironmentStatement] {
        guard skipToWord() else {
            hasHalted = hasHalted || cursor.peek == ";"
            return []
        }
        // `export -p` prints assignments with `declare -x`.
        let isExport = takeKeyword("export") || takeKeyword("declare -x")
        var assignments: [EnvironmentStatement] = []
        var command: TextSlice?
        while skipToWord() {
            if command == nil, let assignment = takeShellAssignment(isExport: isExport) {
                assignments.append(assignment)
                // The arguments of `export` are all expanded before it runs, so its assignments are recorded after the
                // loop.
                if !isExport { recordAssignment(assignment) }
                continue
            }
            let word = takeWord(isExport: false)
            _ = valueBuilder.finish()
            if isExport ? !word.isIdentifier : command == nil && Self.maySetVariables(word) { hasHalted = true }
            if !isExport { command = command ?? word }
        }
        if let command {
            // Ignore `set`, since such files often begin with `set -a`.
            if assignments.isEmpty { return command.elementsEqual("set".utf8) ? [] : [.invalidLine(line)] }
            let error = InvalidValue(
                "is followed by a command, so that a shell does not keep it; put a value with blanks in quotes")
            assignments = assignments.map {
                EnvironmentStatement(name: $0.name, value: .failure(error), trailingText: line)
            }
        }
        for assignment in assignments { recordAssignment(assignment) }
        return assignments
    }

    private static func maySetVariables(_ command: TextSlice) -> Bool {
        controlCommands.contains { command.elementsEqual($0.utf8) }
            || command.characters.contains { $0.isOne(of: "$`\\[") }
    }

    /// - Returns: False at the end of the command.
    private mutating func skipToWord() -> Bool {
        repeat { cursor.take(while: \.isSpaceOrTab) } while cursor.take("\\\n")
        if cursor.peek == "#" { takeLine() }
        if cursor.peek?.isOne(of: "&|<>()") == true { hasHalted = true }
        return !hasHalted && cursor.peek?.isOne(of: ";\n") == false
    }

    private mutating func takeShellAssignment(isExport: Bool) -> EnvironmentStatement? {
        let start = cursor.position
        let identifier = cursor.take(while: \.isIdentifierCharacter)
        let appends = cursor.take("+")
        guard identifier.isIdentifier, cursor.take("=") else {
            cursor.position = start
            return nil
        }
        let name = String(decoding: identifier, as: UTF8.self)
        if appends { valueBuilder.appendVariable(name) }
        if appends, isExport { valueBuilder.refuse("is appended to after 'export'; write the value itself") }
        let word = takeWord(isExport: isExport)
        let endsWithQuote = word.ends(with: "\"") || word.ends(with: "'")
        return EnvironmentStatement(name: name, value: valueBuilder.finish(), trailingText: endsWithQuote ? nil : word)
    }

    /// Consumes a word and appends its expansion to the value.
    ///
    /// - Returns: The word's source text.
    private mutating func takeWord(isExport: Bool) -> TextSlice {
        let start = cursor.position
        var allowsTildeExpansion = true
        while let character = cursor.peek, !character.isOne(of: " \t\n;&|<>()") {
            cursor.position += 1
            switch character {
            case "'":
                let quoted = cursor.take(while: { $0 != "'" })
                valueBuilder.append(contentsOf: quoted)
                takeClosingQuote("'", from: quoted.startIndex)
            case "\"": takeDoubleQuoted()
            case "`": skipBackticks()
            case "\\":
                if cursor.take("\n") { continue }
                if cursor.peek == "\r" { valueBuilder.refuse(Self.carriageReturnReason) }
                valueBuilder.append(cursor.next() ?? "\\")
            case "$": if cursor.take("'") { takeEscapedString() } else { takeExpansion(isQuoted: false) }
            case "~" where allowsTildeExpansion:
                valueBuilder.refuse(
                    "has ~ for a home directory, which is not filled in; write the value itself, in single quotes")
            case "{" where isExport:
                valueBuilder.refuse(
                    "has braces, which a shell may expand after 'export'; put the value in single quotes")
            case "\r": valueBuilder.refuse(Self.carriageReturnReason)
            default: valueBuilder.append(character)
            }
            allowsTildeExpansion = character == ":"
        }
        return cursor.text[start..<cursor.position]
    }

    private mutating func takeClosingQuote(_ quote: String, from start: Int) {
        markIfMultiline(in: cursor.text[start..<cursor.position])
        if !cursor.take(quote) {
            hasHalted = true
            leavesQuoteOpen = true
        }
    }

    private mutating func takeDoubleQuoted() {
        let start = cursor.position
        while cursor.peek != "\"", let character = cursor.next() {
            switch character {
            case "`": skipBackticks()
            case "$": takeExpansion(isQuoted: true)
            case "\\" where cursor.peek?.isOne(of: "$`\"\\\n") == true:
                if let escaped = cursor.next(), escaped != "\n" { valueBuilder.append(escaped) }
            default: valueBuilder.append(character)
            }
        }
        takeClosingQuote("\"", from: start)
    }

    /// Parses the rest of a `$'...'` string, as `printf %q` writes it. The cursor is just after `$'`.
    private mutating func takeEscapedString() {
        let start = cursor.position
        while cursor.peek != "'", let character = cursor.next() {
            guard character == "\\" else {
                valueBuilder.append(character)
                continue
            }
            if let byte = cursor.take("x") ? takeByte(radix: 16, digitsMax: 2) : takeByte(radix: 8, digitsMax: 3) {
                valueBuilder.append(byte)
                continue
            }
            switch cursor.next() {
            case "e", "E": valueBuilder.append("\u{1B}")
            case let letter? where letter.isOne(of: "abfnrtv\\'\"?"):
                valueBuilder.append(Self.controlEscapes[letter] ?? letter)
            default: valueBuilder.refuse("has an escape in $'...' that is not read; write the character itself")
            }
        }
        takeClosingQuote("'", from: start)
    }

    private mutating func takeByte(radix: Int, digitsMax: Int) -> Unicode.Scalar? {
        var number = 0
        var count = 0
        while count < digitsMax, let character = cursor.peek, let digit = Character(character).hexDigitValue,
            digit < radix
        {
            number = number * radix + digit
            count += 1
            cursor.position += 1
        }
        // `\x` without a digit yields a NUL byte, which no value may contain.
        return count == 0 && radix == 8 ? nil : Unicode.Scalar(UInt8(truncatingIfNeeded: number))
    }

    /// Parses an expansion. The cursor is just after the dollar sign.
    private mutating func takeExpansion(isQuoted: Bool) {
        let next = cursor.peek ?? " "
        if next == "(" {
            skipParentheses()
        } else if next == "{" || next.isIdentifierCharacter {
            valueBuilder.expandVariableReference(from: &cursor)
        } else if next.isOne(of: "$!?#*@-[") || (next == "\"" && !isQuoted) {
            _ = cursor.take("$")
            valueBuilder.refuse("has a dollar sign that a shell replaces; write the value itself, in single quotes")
        } else {
            valueBuilder.append("$")
        }
        if cursor.rest.begins(with: "\\\n") {
            valueBuilder.refuse("has a reference that continues on the next line; write it on one line")
        }
    }

    private mutating func skipBackticks() {
        let start = cursor.position
        valueBuilder.refuse(Self.commandSubstitutionReason)
        while cursor.peek != "`", let character = cursor.next() {
            if character == "\\" { _ = cursor.next() }
        }
        takeClosingQuote("`", from: start)
    }

    /// Skips a `$(…)` command substitution. Its end is certain only if it is on the same line.
    private mutating func skipParentheses() {
        valueBuilder.refuse(Self.commandSubstitutionReason)
        var depth = 0
        var openQuote: Unicode.Scalar?
        while let character = cursor.next(), character != "\n" {
            switch (character, openQuote) {
            case ("\\", nil), ("\\", "\""): _ = cursor.next()
            case ("\"", nil), ("'", nil): openQuote = character
            case ("(", nil): depth += 1
            case (")", nil): depth -= 1
            default: if character == openQuote { openQuote = nil }
            }
            if depth == 0 { return }
        }
        hasHalted = true
    }
}
