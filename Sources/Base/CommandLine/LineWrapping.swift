internal import Glibc

/// Fits text for people to their terminal. Pipes and files get whole lines, since scripts search them for phrases.
package enum LineWrapping {
    private static let proseWidthMax = 100
    private static let continuationIndent = "  "
    /// A message advises Conclave's or AWS's commands by name, and others in quotes or after `run:` or `example:`.
    private static let commandMarkers: Set<Substring> = ["conclave", "conclave-client", "aws", "run:", "example:"]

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

    /// Wraps one line that follows `label`, and indents its continuations by the label's width. A line that advises a
    /// command stays whole, so that the command can be copied.
    package static func wrap(_ line: String, after label: String, to width: Int? = outputWidth) -> String {
        guard let width = width.map({ min($0, proseWidthMax) }), label.count + line.count > width, !advisesCommand(line)
        else { return label + line }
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

    private static func advisesCommand(_ line: String) -> Bool {
        // This prefix only labels the line.
        line.trimmingPrefix("conclave run: ").split(separator: " ").contains {
            commandMarkers.contains($0) || $0.hasSuffix("/conclave")
        }
    }

    /// Splits a line into words, but keeps quoted text whole.
    private static func unbreakableSpans(of line: String) -> [String] {
        var spans = [""]
        var openQuote: Character?
        var previous: Character = " "
        for character in line {
            if character == openQuote {
                openQuote = nil
            } else if openQuote == nil, "'\"`".contains(character), !previous.isLetter, !previous.isNumber {
                openQuote = character
            }
            if character == " ", openQuote == nil { spans.append("") } else { spans[spans.count - 1].append(character) }
            previous = character
        }
        return spans
    }
}
