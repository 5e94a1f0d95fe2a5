internal import Glibc

/// Fits text for people to their terminal. Pipes and files get whole lines, since scripts search them for phrases.
package enum LineWrapping {
    private static let proseWidthMax = 100
    private static let continuationIndent = "  "
    /// The first words of the commands that messages advise.
    private static let programs: Set<Substring> = [
        "conclave", "conclave-client", "aws", "sudo", "systemctl", "journalctl", "kubectl", "helm", "chmod", "chown",
        "openssl", "printf", "echo", "rm", "df", "iostat", "GRANT", "REVOKE", "ALTER", "CREATE", "SET", "ACL",
    ]
    /// Commands that are also English words, and count only after a colon.
    private static let ambiguousPrograms: Set<Substring> = ["export", "unset", "source", "kill", "install"]

    /// The width of standard output; nil unless it is a terminal.
    package static var outputWidth: Int? { width(of: STDOUT_FILENO) }
    /// The width of standard error; nil unless it is a terminal.
    package static var errorWidth: Int? { width(of: STDERR_FILENO) }

    /// A terminal without a size, as a script gets from `ssh -tt`, counts as a pipe.
    private static func width(of descriptor: CInt) -> Int? {
        var size = winsize()
        return ioctl(descriptor, UInt(TIOCGWINSZ), &size) == 0 && size.ws_col > 0 ? Int(size.ws_col) : nil
    }

    /// Wraps each line of prose. A line that is indented or aligned in columns is already laid out, and stays.
    package static func wrap(_ text: String, to width: Int? = outputWidth) -> String {
        guard width != nil else { return text }
        return text.split(separator: "\n", omittingEmptySubsequences: false).map { line in
            line.firstRange(of: "  ") != nil ? String(line) : wrap(String(line), after: "", to: width)
        }.joined(separator: "\n")
    }

    /// Wraps one line that follows `label`, and indents its continuations by the label's width.
    package static func wrap(_ line: String, after label: String, to width: Int? = outputWidth) -> String {
        guard let width = width.map({ min($0, proseWidthMax) }), label.count + line.count > width else {
            return label + line
        }
        let indent = label.isEmpty ? continuationIndent : String(repeating: " ", count: label.count)
        let spans = unbreakableSpans(of: line)
        var lines = [label + (spans.first ?? "")]
        for span in spans.dropFirst() {
            if lines[lines.count - 1].count + 1 + span.count > width {
                lines.append(indent + span)
            } else {
                lines[lines.count - 1] += " " + span
            }
        }
        return lines.joined(separator: "\n")
    }

    /// Splits a line into words, but keeps quoted text, JSON and commands whole. A command ends with its sentence.
    private static func unbreakableSpans(of line: String) -> [String] {
        let words = line.split(separator: " ", omittingEmptySubsequences: false)
        var spans: [String] = []
        var openQuote: Character?
        var isInCommand = false
        for (index, word) in words.enumerated() {
            if openQuote != nil || isInCommand {
                spans[spans.count - 1] += " " + word
            } else {
                spans.append(String(word))
                isInCommand = startsCommand(at: index, in: words)
            }
            var previous: Character = " "
            for character in word {
                if character == openQuote {
                    openQuote = nil
                } else if openQuote == nil, "'\"`".contains(character), !previous.isLetter, !previous.isNumber {
                    openQuote = character
                }
                previous = character
            }
            let endsClause = word.hasSuffix(",") && ["or", "and"].contains(words.dropFirst(index + 1).first)
            if openQuote == nil, endsClause || word.hasSuffix(".") && word.contains(where: \.isLetter) {
                isInCommand = false
            }
        }
        return spans
    }

    private static func startsCommand(at index: Int, in words: [Substring]) -> Bool {
        let word = words[index]
        if word.hasPrefix("{") { return true }
        // In "conclave run: error: ...", the command only labels the line.
        guard let next = words.dropFirst(index + 1).first, !next.hasSuffix(":") else { return false }
        let followsColon = index > 0 && words[index - 1].hasSuffix(":")
        return programs.contains(word) || word.hasSuffix("/conclave")
            || followsColon && (ambiguousPrograms.contains(word) || word.hasPrefix("./") || word.contains("="))
    }
}
