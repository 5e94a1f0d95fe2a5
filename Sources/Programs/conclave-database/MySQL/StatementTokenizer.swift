/// Splits the statements that SHOW GRANTS and SHOW CREATE USER return.
enum StatementTokenizer {
    /// Keeps quoted and parenthesized text in one part, so that a table or user name is never mistaken for a keyword.
    /// Omits empty parts.
    static func split(_ text: String, at separator: Unicode.Scalar = " ") -> [String] {
        var parts = [""]
        var quote: Unicode.Scalar?
        var isEscaped = false
        var depth = 0
        for scalar in text.unicodeScalars {
            if scalar == separator, quote == nil, depth == 0 {
                parts.append("")
                continue
            }
            if scalar == " ", parts[parts.count - 1].isEmpty { continue }
            parts[parts.count - 1].unicodeScalars.append(scalar)
            switch scalar {
            case _ where isEscaped: isEscaped = false
            case "\\": isEscaped = quote == "'"
            // A doubled quote needs no special case: it closes the quote and reopens it.
            case quote: quote = nil
            case "`", "'": quote = quote ?? scalar
            case "(" where quote == nil: depth += 1
            case ")" where quote == nil: depth -= 1
            default: break
            }
        }
        return parts.filter { !$0.isEmpty }
    }
}
