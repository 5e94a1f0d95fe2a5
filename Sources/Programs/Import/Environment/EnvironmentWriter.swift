package import AWSClient
package import CommandLine
package import Crypto
internal import Encodings
internal import SecretReader

/// Writes the lines of a `.env` file, so that its reader gets each value exactly.
package struct EnvironmentWriter {
    /// Bash evaluates what is assigned to these as arithmetic, even if it is quoted, and so runs `a[$(command)]`.
    private static let bashIntegerVariables: Set = [
        "BASHPID", "HISTCMD", "MAILCHECK", "OPTIND", "RANDOM", "SECONDS", "SRANDOM",
    ]
    /// Bash refuses, ignores or overwrites an assignment to these.
    private static let bashReservedVariables: Set = [
        "BASHOPTS", "BASH_ARGC", "BASH_ARGV", "BASH_COMMAND", "BASH_LINENO", "BASH_MONOSECONDS", "BASH_SOURCE",
        "BASH_SUBSHELL", "BASH_VERSINFO", "DIRSTACK", "EPOCHREALTIME", "EPOCHSECONDS", "EUID", "FUNCNAME", "GROUPS",
        "LINENO", "PIPESTATUS", "PPID", "SHELLOPTS", "UID", "_",
    ]
    /// The limit of Go's `bufio.Scanner`, with which Docker, kubectl and kustomize read lines.
    private static let rawLineBytesMax = 65_536

    /// Nil writes only what bash, Compose, Node.js and python-dotenv all read alike.
    private let dialect: EnvironmentDialect?

    package init(dialect: EnvironmentDialect?) { self.dialect = dialect }

    private var isForShell: Bool { dialect == nil || dialect == .shell }

    package func line(name: String, value: FetchedSecretValue) throws(InvalidValue) -> SecretBytes {
        try check(name)
        guard value.isText else { throw InvalidValue("is binary") }
        let line = SecretBytes("\(name)=", try encode(value.bytes), "\n")
        guard dialect != .raw || line.count <= Self.rawLineBytesMax else {
            throw InvalidValue("needs a line of more than \(Self.rawLineBytesMax) bytes")
        }
        return line
    }

    /// Whether a reader of the file keeps its own value for this variable.
    package func isReserved(_ name: String) -> Bool { isForShell && Self.bashReservedVariables.contains(name) }

    private func check(_ name: String) throws(InvalidValue) {
        guard isForShell ? VariableName.isValid(name) : VariableName.preserved(from: name) == name else {
            let rest = isForShell ? " and '_', and no leading digit" : ", '_', '-' and '.'"
            throw InvalidValue("is not a variable's name, which has only letters, digits" + rest)
        }
        guard !isForShell || !Self.bashIntegerVariables.contains(name) else {
            throw InvalidValue("is a special variable of bash, which could run its value as a command")
        }
    }

    private func encode(_ text: SecretBytes) throws(InvalidValue) -> SecretBytes {
        guard !text.containsAny("\0") else { throw InvalidValue("has a NUL byte") }
        switch dialect {
        case nil: return try Self.portable(text)
        case .shell: return text.quoted("'", escapes: ["'": #"'\''"#])
        case .compose:
            return (try? Self.portable(text))
                ?? text.quoted("\"", escapes: ["\\": #"\\"#, "\"": #"\""#, "$": #"\$"#, "\r": #"\r"#])
        case .pythonDotenv:
            guard !text.containsAny("${") else { throw InvalidValue("has ${, which python-dotenv always expands") }
            // Some versions take even an escaped backslash for an escape of the closing quote.
            if text.ends(with: "\\") { return try Self.unquoted(text, because: "ends with a backslash") }
            return (try? Self.portable(text)) ?? text.quoted("\"", escapes: ["\\": #"\\"#, "\"": #"\""#, "\r": #"\r"#])
        case .node:
            guard !text.containsAny("\r") else { throw InvalidValue("has a carriage return") }
            if let quote = ["'", "`"].first(where: { !text.containsAny($0) }) { return text.quoted(quote) }
            if !text.containsAny("\"", #"\n"#) { return text.quoted("\"") }
            return try Self.unquoted(text, because: "fits between no kind of quotes")
        case .sops:
            guard !text.containsAny("\r") else { throw InvalidValue("has a carriage return") }
            // sops cannot escape a backslash, and `find-value` cannot decode a mix of literal and escaping ones.
            guard !text.containsAny(text.containsAny("\n") ? "\\" : #"\n"#) else {
                throw InvalidValue(#"has \n, or both a backslash and a line break"#)
            }
            return text.quoted("", escapes: ["\n": #"\n"#])
        case .raw:
            guard !text.containsAny("\r", "\n") else { throw InvalidValue("has a line break") }
            return text
        }
    }

    /// The tools share no escape sequence, so the value must fit between one kind of quotes as it is.
    private static func portable(_ text: SecretBytes) throws(InvalidValue) -> SecretBytes {
        guard !text.containsAny("\r") else { throw InvalidValue("has a carriage return") }
        if text.containsAny("'") {
            guard text.containsAny("\"", "$", "`", "\\") else { return text.quoted("\"") }
            throw InvalidValue(#"has ' together with one of " $ ` \"#)
        }
        // python-dotenv interprets these even between single quotes.
        guard !text.containsAny("${") else { throw InvalidValue("has ${") }
        guard !text.containsAny(#"\\"#), !text.ends(with: "\\") else {
            throw InvalidValue("has two backslashes in a row, or ends with one")
        }
        return text.quoted("'")
    }

    private static func unquoted(_ text: SecretBytes, because cause: String) throws(InvalidValue) -> SecretBytes {
        let isPlain = text.withUnsafeBytes { bytes in
            bytes[...].characters.allSatisfy { ("!"..."~").contains($0) && $0 != "#" }
                && bytes[...].characters.first?.isOne(of: "'\"`") == false
        }
        guard isPlain else { throw InvalidValue("\(cause), and cannot stand without quotes") }
        return text
    }
}

extension SecretBytes {
    fileprivate func containsAny(_ texts: String...) -> Bool {
        withUnsafeBytes { bytes in texts.contains { bytes[...].position(of: $0) != nil } }
    }

    fileprivate func ends(with text: String) -> Bool { withUnsafeBytes { $0[...].ends(with: text) } }

    /// - Parameter escapes: Replacements for ASCII characters.
    fileprivate func quoted(_ quote: String, escapes: [Unicode.Scalar: String] = [:]) -> SecretBytes {
        let escaped = withUnsafeBytes { bytes in
            SecretBytes(count: bytes.reduce(0) { $0 + (escapes[Unicode.Scalar($1)]?.utf8.count ?? 1) }) { output in
                var cursor = ByteCursor(output)
                for byte in bytes {
                    if let escape = escapes[Unicode.Scalar(byte)] {
                        for byte in escape.utf8 { cursor.append(byte) }
                    } else {
                        cursor.append(byte)
                    }
                }
            }
        }
        return SecretBytes(quote, escaped, quote)
    }
}
