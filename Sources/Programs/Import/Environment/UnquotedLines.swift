/// Detects multi-line values that were pasted without quotes. Tools read only the first line of such a value, and treat
/// the other lines as variables where they can.
enum UnquotedLines {
    /// A pattern for the last line of a multi-line value, derived from its first line.
    enum Terminator: Hashable {
        case contains(String)
        case begins(String)
        /// The delimiter of a here-document.
        case equals([UInt8])

        func matches(_ line: TextSlice) -> Bool {
            switch self {
            case .contains(let word): line.position(of: word) != nil
            case .begins(let word): line.begins(with: word)
            case .equals(let word): line.drop { Unicode.Scalar($0).isSpaceOrTab }.elementsEqual(word)
            }
        }
    }

    /// Returns the terminator of the multi-line value that `text` starts, if it starts one.
    ///
    /// - Parameter isValue: False if `text` is a whole line that is not an assignment.
    static func terminator(after text: TextSlice, isValue: Bool) -> Terminator? {
        if text.position(of: "-----BEGIN ") != nil, text.position(of: "-----END ") == nil {
            return .contains("-----END ")
        }
        for quotes in ["\"\"\"", "'''"] where text.begins(with: quotes) && text.dropFirst(3).position(of: quotes) == nil
        {
            return .contains(quotes)
        }
        for (open, close) in [("{", "}"), ("[", "]"), ("(", ")")] where text.ends(with: open) { return .begins(close) }
        // A shell's `$(cat <<EOF`, or `NAME<<EOF` of GitHub Actions.
        guard let start = text.position(of: "<<"),
            isValue ? text.begins(with: "$(") || text.begins(with: "\"$(") : text[..<start].isIdentifier
        else { return nil }
        // Exclude here-strings, arithmetic shifts, and commands that end on this line.
        let rest = text[start...]
        let isClosed = rest.occurrences(of: ")") > rest.occurrences(of: "(")
        if rest.begins(with: "<<<") || text.prefix(4).position(of: "$((") != nil || isClosed { return nil }
        var delimiter = TextCursor(rest)
        delimiter.take(while: { $0.isOne(of: "<-'\" ") })
        return .equals(Array(delimiter.take(while: { !$0.isOne(of: "'\" ") })))
    }

    /// Returns the names that these lines would assign if they were not part of a value.
    static func assignedNames(in lines: TextSlice, dialect: EnvironmentDialect?) -> [String] {
        var names: [String] = []
        var text = TextCursor(lines)
        while text.peek != nil {
            let name = text.take(while: { $0.isIdentifierCharacter || $0.isOne(of: "-./@") })
            let isSpaced = !text.take(while: \.isSpaceOrTab).isEmpty
            let isAssigned = text.take("=") || text.take("+=") || (dialect == .compose && text.take(": "))
            if isAssigned { names.append(String(decoding: name, as: UTF8.self)) }
            if isAssigned || !isSpaced { text.take(while: { !$0.isOne(of: " \t\r\n;") }) }
            text.take(while: { $0.isOne(of: " \t\r\n;") })
        }
        return names
    }

    /// Whether a line that looks like `NAME=` or `NAME==` is more likely the padded end of Base64 data.
    ///
    /// - Parameter previous: The unquoted end of the line directly above.
    static func isEndOfBase64(_ line: TextSlice, after previous: TextSlice?) -> Bool {
        let digits = line.trimmingEnd { $0 == "=" }
        let padding = line.count - digits.count
        guard padding > 0, let last = digits.characters.last, digits.characters.allSatisfy(isBase64) else {
            return false
        }
        let isMixedCase =
            digits.characters.contains(where: \.isASCIIUppercase)
            && digits.characters.contains(where: \.isASCIILowercase)
        let previousDigitCount = previous.map(base64Count(atEndOf:)) ?? 0
        // Tools wrap at a multiple of four, and editors at any column.
        let isComplete = line.count % 4 == 0 || (previousDigitCount >= 40 && (previousDigitCount + line.count) % 4 == 0)
        // In valid Base64, the unused bits of the last digit are zero.
        let isWellFormed = isComplete && last.isOne(of: padding == 1 ? "AEIMQUYcgkosw048" : "AQgw")
        // Text like NO_KEY= is a variable, unless it is too short to tell.
        if !isMixedCase, digits.occurrences(of: "_") > 0 {
            return previousDigitCount >= 12 && isWellFormed && (padding > 1 || line.count == 4)
        }
        let isLong = digits.count >= 10 && isMixedCase
        if padding > 1 {
            return previousDigitCount >= 12 || isLong
                || (isWellFormed && (previousDigitCount >= 4 || digits.count >= 10))
        }
        return previousDigitCount >= 12 ? isWellFormed || isLong : isWellFormed && isLong
    }

    /// Whether a line that is not an assignment is clearly not part of a value either.
    static func isStandaloneLine(_ line: TextSlice) -> Bool {
        let isBareName =
            line.isIdentifier && line.occurrences(of: "_") > 0 && !line.characters.contains(where: \.isASCIILowercase)
        let isSection = line.begins(with: "[") && line.ends(with: "]") && line.dropFirst().dropLast().isIdentifier
        return isBareName || isSection
            || ["export ", "declare -", "set -", "set +", "unset ", "; ", "// "].contains { line.begins(with: $0) }
    }

    /// Whether the text ends with an unmatched quotation mark.
    static func endsWithUnmatchedQuote(_ text: TextSlice) -> Bool {
        text.characters.last.map { $0.isOne(of: "\"'`") && text.occurrences(of: $0) % 2 == 1 } ?? false
    }

    /// Whether `previousLine` ends with a backslash, which makes a shell join the next line to it.
    static func isJoined(to previousLine: TextSlice) -> Bool {
        let endsLine = previousLine.base[previousLine.endIndex...].characters.first?.isOne(of: "\r\n") == true
        return endsLine && (previousLine.count - previousLine.trimmingEnd { $0 == "\\" }.count) % 2 == 1
    }

    /// Counts the Base64 characters at the end of `text`. Returns zero if all are hexadecimal digits, since that is a
    /// hex key.
    private static func base64Count(atEndOf text: TextSlice) -> Int {
        let digits = text[text.trimmingEnd(while: isBase64).endIndex...]
        return digits.characters.allSatisfy(\.properties.isASCIIHexDigit) ? 0 : digits.count
    }

    /// Accepts both the standard and the URL-safe alphabet.
    private static func isBase64(_ character: Unicode.Scalar) -> Bool {
        character.isIdentifierCharacter || character.isOne(of: "+/-")
    }
}
