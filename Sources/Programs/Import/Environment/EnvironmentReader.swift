internal import CommandLine
internal import Crypto

/// Reads the variables of a `.env` file. Each gets either its exact value or the reason why the value is uncertain.
///
/// The result depends only on the text: no command is run and the environment is not read. ``EnvironmentScanner``
/// handles the syntax. This type rejects values that continue on the next line, and reports lines that may be part of a
/// value by line number only.
struct EnvironmentReader {
    /// A variable, or a line that is not an assignment.
    struct Entry {
        /// Nil if the line is not an assignment, or may be part of a value.
        var name: String?
        let line: Int
        var value: Result<SecretBytes, InvalidValue>
        /// See ``EnvironmentStatement/doubt``.
        var doubt: String?
    }

    private static let continuationError = InvalidValue(
        "seems to be a part of a value of several lines; put all of that value in quotes")

    private var scanner: EnvironmentScanner
    private var entries: [Entry] = []
    /// The names of assignments that may really be part of a value.
    private var ambiguousNames: Set<String> = []
    /// The statement on the line directly above, which produced the last entry.
    private var previousStatement: EnvironmentStatement?
    /// The index of the entry after this paragraph's last unreadable line. If another unreadable line follows,
    /// everything in between may be one value.
    private var ambiguousStart: Int?
    /// Terminators that no later line matches, cached so that the file is searched only once for each.
    private var missingTerminators: Set<UnquotedLines.Terminator> = []
    /// The last position whose line number was computed, and that line number.
    private var lineCache = (position: 0, line: 1)

    private init(_ scanner: EnvironmentScanner) { self.scanner = scanner }

    /// - Parameters:
    ///   - text: The file's content in UTF-8.
    ///   - dialect: The tool whose rules apply.
    ///   - allowsEncrypted: Whether a reference may expand to ciphertext.
    /// - Returns: The entries in file order, with one entry per name.
    static func read(_ text: SecretBytes, dialect: EnvironmentDialect? = nil, allowsEncrypted: Bool = false) -> [Entry]
    {
        var entries: [Entry] = []
        _ = SecretBytes(count: ValueBuilder.byteCountMax) { buffer in
            entries = withUnixLineEnds(text, dialect: dialect).withUnsafeBytes { bytes in
                let value = ValueBuilder(buffer: buffer, allowsEncrypted: allowsEncrypted)
                let scanner = EnvironmentScanner(dialect: dialect, cursor: TextCursor(bytes[...]), valueBuilder: value)
                var reader = EnvironmentReader(scanner)
                reader.readAll()
                return reader.mergeDuplicateNames()
            }
        }
        return entries
    }

    /// Replaces CRLF by LF, so that a file that was saved on Windows gives the same values.
    ///
    /// Shells and sops write a value's own carriage return as it is, so their files count as saved on Windows only if
    /// every line ends with CRLF.
    private static func withUnixLineEnds(_ text: SecretBytes, dialect: EnvironmentDialect?) -> SecretBytes {
        text.withUnsafeBytes { bytes -> SecretBytes in
            func startsCRLF(_ index: Int) -> Bool {
                bytes[index] == UInt8(ascii: "\r") && index + 1 < bytes.count && bytes[index + 1] == UInt8(ascii: "\n")
            }
            let crlfCount = bytes.indices.count(where: startsCRLF)
            let hasBareLineFeed = bytes.count(where: { $0 == UInt8(ascii: "\n") }) > crlfCount
            if crlfCount == 0 || (hasBareLineFeed && (dialect == .shell || dialect == .sops)) { return text }
            return SecretBytes(count: bytes.count - crlfCount) { converted in
                var position = 0
                for index in bytes.indices where !startsCRLF(index) {
                    converted[position] = bytes[index]
                    position += 1
                }
            }
        }
    }

    private mutating func readAll() {
        var lastLine = 0
        while scanner.skipToStatement() {
            let line = currentLine()
            if line > lastLine + 1 {
                previousStatement = nil
                ambiguousStart = nil
            }
            if isContinuation(scanner.line) {
                add(
                    EnvironmentStatement(value: .failure(Self.continuationError), trailingText: scanner.takeLine()),
                    line: line)
            } else {
                let statements = scanner.takeStatements()
                if statements.isEmpty { previousStatement = nil }
                for statement in statements { add(annotatingUnreadLines(statement, from: line), line: line) }
            }
            skipRestOfBlock()
            lastLine = currentLine()
        }
        guard scanner.hasHalted, let line = entries.last?.line else { return }
        let cause = scanner.leavesQuoteOpen ? "may lack a closing quotation mark" : "is shell code that is not run"
        let error = InvalidValue(
            "is not certain, because line \(line) may change it: that line \(cause); correct it first")
        for index in entries.indices where entries[index].name != nil { entries[index].value = .failure(error) }
    }

    /// Adds the range of skipped lines to the error. A value with no closing quote swallows the variables below it,
    /// which then get no entries.
    private mutating func annotatingUnreadLines(_ statement: EnvironmentStatement, from line: Int)
        -> EnvironmentStatement
    {
        guard scanner.leavesQuoteOpen, !scanner.hasHalted, case .failure(let error) = statement.value else {
            return statement
        }
        var statement = statement
        let unread =
            "Lines \(line) to \(currentLine()) were not read: a closing quotation mark may be missing in line \(line)"
        statement.value = .failure(InvalidValue("\(error.reason). \(unread)"))
        return statement
    }

    /// Whether the line continues the previous value, even though the scanner would parse it as an assignment.
    private func isContinuation(_ line: TextSlice) -> Bool {
        let previousText = previousStatement?.trailingText
        if UnquotedLines.isEndOfBase64(line, after: previousText) { return true }
        if scanner.dialect == nil, let previousText, UnquotedLines.isJoined(to: previousText) { return true }
        return previousStatement?.name == nil && previousText != nil
            && line.drop { $0 != UInt8(ascii: "=") }.elementsEqual("==".utf8)
    }

    private mutating func add(_ statement: EnvironmentStatement, line: Int) {
        var statement = statement
        // Some dialects leave the carriage return of a Windows line ending in the text.
        statement.trailingText = statement.trailingText?.trimmingEnd { $0 == "\r" }
        if let name = statement.name, let ambiguousStart, !statement.hasBrokenQuotes,
            statement.trailingText.map(UnquotedLines.endsWithUnmatchedQuote) == true
        {
            markAmbiguous(name)
            statement.name = nil
            statement.value = .failure(Self.partOfValueError(because: "line \(entries[ambiguousStart - 1].line)"))
        }
        let isFragment = statement.name == nil && statement.trailingText.map(UnquotedLines.isStandaloneLine) == false
        if isFragment { refuseContinuedEntries(in: line) }
        entries.append(
            Entry(
                name: statement.name, line: line, value: statement.value,
                doubt: statement.doubt))
        if isFragment || (statement.hasBrokenQuotes && ambiguousStart == nil) { ambiguousStart = entries.count }
        previousStatement = statement
    }

    /// - Parameter lines: Describes the unreadable lines that make a well-formed assignment ambiguous.
    private static func partOfValueError(because lines: String) -> InvalidValue {
        InvalidValue(
            "seems to be a part of a value of several lines, because \(lines) cannot be read; correct that first, or put the value in quotes"
        )
    }

    /// Rejects the earlier entries that the unreadable `line` may be a continuation of.
    private mutating func refuseContinuedEntries(in line: Int) {
        if let ambiguousStart {
            let error = Self.partOfValueError(because: "lines \(entries[ambiguousStart - 1].line) and \(line)")
            for index in ambiguousStart..<entries.count {
                guard let name = entries[index].name else { continue }
                markAmbiguous(name)
                entries[index].name = nil
                entries[index].value = .failure(error)
            }
        } else if let previousStatement, previousStatement.trailingText?.isEmpty == false,
            case .success = previousStatement.value
        {
            refuseLastEntry("may continue on line \(line), which is not an assignment; put the whole value in quotes")
        }
    }

    /// Skips the remaining lines of an unquoted PEM key, JSON value or here-document.
    private mutating func skipRestOfBlock() {
        guard let text = previousStatement?.trailingText,
            let terminator = UnquotedLines.terminator(after: text, isValue: previousStatement?.name != nil),
            !missingTerminators.contains(terminator)
        else { return }
        let start = scanner.cursor.position
        var isFound = false
        while !isFound, scanner.cursor.next() != nil {
            isFound = terminator.matches(scanner.takeLine().trimmingEnd { $0.isOne(of: " \t\r") })
        }
        switch terminator {
        case .contains where !isFound, .begins where !isFound:
            missingTerminators.insert(terminator)
            scanner.cursor.position = start
            if text.begins(with: "-----BEGIN ") {
                refuseLastEntry("begins a text of several lines; put all of it in double quotes")
            }
        default:
            refuseLastEntry("begins a text of several lines, up to line \(currentLine()); put all of it in quotes")
            let skipped = scanner.cursor.text[start..<scanner.cursor.position]
            for name in UnquotedLines.assignedNames(in: skipped, dialect: scanner.dialect) { markAmbiguous(name) }
            previousStatement = nil
        }
    }

    private mutating func refuseLastEntry(_ reason: String) {
        guard let index = entries.indices.last else { return }
        entries[index].value = .failure(InvalidValue(reason))
        if let name = entries[index].name { scanner.valueBuilder.variables[name] = nil }
    }

    private mutating func markAmbiguous(_ name: String) {
        ambiguousNames.insert(name)
        scanner.valueBuilder.variables[name] = nil
    }

    /// Returns the cursor's line number. It resumes counting from the last call, so that the file is scanned only once.
    private mutating func currentLine() -> Int {
        let text = scanner.cursor.text
        for index in lineCache.position..<scanner.cursor.position {
            let isLoneReturn = text[index] == UInt8(ascii: "\r") && !text[index...].begins(with: "\r\n")
            if text[index] == UInt8(ascii: "\n") || isLoneReturn { lineCache.line += 1 }
        }
        lineCache.position = scanner.cursor.position
        return lineCache.line
    }

    /// Merges repeated names. Most tools use the last value. sops keeps all of them, so for sops, and without a
    /// dialect, differing values are an error.
    private func mergeDuplicateNames() -> [Entry] {
        let lastValueWins = scanner.dialect != nil && scanner.dialect != .sops
        let duplicateError = InvalidValue("appears more than once, with different values; keep the one that is right")
        var merged: [Entry] = []
        var indexByName: [String: Int] = [:]
        for var entry in entries {
            if let name = entry.name, ambiguousNames.contains(name) { entry.value = .failure(duplicateError) }
            guard let name = entry.name, let index = indexByName[name] else {
                if let name = entry.name { indexByName[name] = merged.count }
                merged.append(entry)
                continue
            }
            let isSame = Self.areSame(merged[index].value, entry.value)
            merged[index].value = lastValueWins || isSame ? entry.value : .failure(duplicateError)
            if !isSame || entry.doubt != nil { merged[index].doubt = entry.doubt }
        }
        return merged
    }

    private static func areSame(_ left: Result<SecretBytes, InvalidValue>, _ right: Result<SecretBytes, InvalidValue>)
        -> Bool
    {
        guard case .success(let left) = left, case .success(let right) = right else { return false }
        return left.withUnsafeBytes { left in right.withUnsafeBytes { left.elementsEqual($0) } }
    }
}
