/// Quoting for PostgreSQL and Redshift. Works on Unicode scalars, since a quote followed by a combining mark is a
/// single `Character`.
extension String {
    var asIdentifier: String { "\"\(doubling("\""))\"" }

    /// A string literal that means the same under either value of `standard_conforming_strings`.
    var asLiteral: String { (unicodeScalars.contains("\\") ? "E" : "") + "'\(doubling("'\\"))'" }

    private func doubling(_ special: String) -> String {
        String(
            String.UnicodeScalarView(unicodeScalars.flatMap { special.unicodeScalars.contains($0) ? [$0, $0] : [$0] }))
    }

    /// Parses the server's text form of an array, such as `{a,"b \"c\""}`.
    var arrayElements: [String] {
        var elements = [""]
        var isQuoted = false
        var isEscaped = false
        for scalar in unicodeScalars.dropFirst().dropLast() {
            switch scalar {
            case "\\" where !isEscaped: isEscaped = true
            case "\"" where !isEscaped: isQuoted.toggle()
            case "," where !isQuoted: elements.append("")
            default:
                elements[elements.count - 1].unicodeScalars.append(scalar)
                isEscaped = false
            }
        }
        return elements == [""] ? [] : elements
    }

    /// Splits a list whose parts may be double-quoted, such as `"$user", public`. Drops unquoted spaces; `asciiLowercased`
    /// lowercases unquoted ASCII.
    func names(separatedBy separators: String, foldingCase: Bool = false) -> [String] {
        var names = [""]
        var isQuoted = false
        var last: Unicode.Scalar?
        for scalar in unicodeScalars {
            defer { last = scalar }
            switch scalar {
            case "\"":
                // A doubled quote stands for one literal quote.
                if !isQuoted, last == "\"" { names[names.count - 1].unicodeScalars.append(scalar) }
                isQuoted.toggle()
            case _ where isQuoted: names[names.count - 1].unicodeScalars.append(scalar)
            case _ where separators.unicodeScalars.contains(scalar): names.append("")
            case " ": break
            default:
                names[names.count - 1] += foldingCase && scalar.isASCII ? String(scalar).lowercased() : String(scalar)
            }
        }
        return names
    }
}
