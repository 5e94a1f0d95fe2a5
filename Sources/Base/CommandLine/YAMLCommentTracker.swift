/// Finds a comment that ends within a line, so that YAML reads what looks like the comment's rest.
///
/// Git and most editors end a line only at a line feed. libyaml also does at U+0085, U+2028, U+2029 and a lone carriage
/// return.
struct YAMLCommentTracker {
    struct HiddenText {
        /// Counted from 1, by line feeds.
        let line: Int
        /// The code point that ends the comment.
        let lineBreak: Unicode.Scalar

        var description: String {
            let digits = String(lineBreak.value, radix: 16, uppercase: true)
            let name = "U+" + String(repeating: "0", count: 4 - digits.count) + digits
            return "has the invisible character \(name) in a comment, so YAML reads the text after it; "
                + "delete the character, or replace it with a normal line break"
        }
    }

    private enum State {
        case outside, inComment
        case afterComment(endedBy: Unicode.Scalar)
    }

    private(set) var firstHiddenText: HiddenText?
    private var state = State.outside
    private var line = 1

    /// - Parameter lineBreak: A line feed also stands for a carriage return with a line feed.
    mutating func pass(lineBreak: Unicode.Scalar) {
        if lineBreak == "\n" {
            state = .outside
            line += 1
        } else if case .inComment = state {
            state = .afterComment(endedBy: lineBreak)
        }
    }

    /// - Parameters:
    ///   - byte: The first byte of a character that is no line break.
    ///   - isInScalar: Whether a `#` is text here.
    mutating func pass(_ byte: UInt8, isInScalar: Bool) {
        if byte == UInt8(ascii: "#"), !isInScalar {
            state = .inComment
        } else if case .afterComment(let lineBreak) = state, byte != UInt8(ascii: " "), byte != UInt8(ascii: "\t") {
            firstHiddenText = firstHiddenText ?? HiddenText(line: line, lineBreak: lineBreak)
        }
    }
}
