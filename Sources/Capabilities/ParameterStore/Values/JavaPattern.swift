internal import CPCRE2

/// A regular expression in Java's dialect, which AWS takes as `AllowedPattern`. PCRE2 does the matching.
struct JavaPattern: Sendable {
    /// Java's names of the POSIX classes. PCRE2 has them in lower case, and within a class only.
    private static let posixClasses: Set = [
        "Lower", "Upper", "ASCII", "Alpha", "Digit", "Alnum", "Punct", "Graph", "Print", "Blank", "Cntrl", "XDigit", "Space",
    ]

    private let translated: String

    /// - Returns: Nil for what would mean something else to PCRE2 than to Java: classes within classes, their intersections, and verbs.
    init?(_ text: String) {
        var (rest, output, isInClass) = (text.unicodeScalars[...], "", false)
        func take(_ word: String) -> Bool {
            guard rest.starts(with: word.unicodeScalars) else { return false }
            rest = rest.dropFirst(word.unicodeScalars.count)
            return true
        }
        while let next = rest.first {
            if take("\\Q") {
                output += "\\Q"
                while !take("\\E"), let quoted = rest.popFirst() { output.unicodeScalars.append(quoted) }
                output += "\\E"
            } else if take("\\u") {
                guard rest.prefix(4).count(where: \.properties.isASCIIHexDigit) == 4 else { return nil }
                output += "\\x{\(String(rest.prefix(4)))}"
                rest = rest.dropFirst(4)
            } else if next == "\\", let name = Self.posixClasses.first(where: { take("\\p{\($0)}") }) {
                output += isInClass ? "[:\(name.lowercased()):]" : "[[:\(name.lowercased()):]]"
            } else if next == "\\", let name = Self.posixClasses.first(where: { take("\\P{\($0)}") }) {
                output += isInClass ? "[:^\(name.lowercased()):]" : "[[:^\(name.lowercased()):]]"
            } else if isInClass ? take("[") || take("&&") : take("(*") {
                return nil
            } else if let opening = ["[^]", "[]", "["].first(where: take) {
                // A bracket at the start of a class stands for itself.
                output += opening
                isInClass = true
            } else {
                let count = next == "\\" ? 2 : 1
                output.unicodeScalars.append(contentsOf: rest.prefix(count))
                rest = rest.dropFirst(count)
                if next == "]" { isInClass = false }
            }
        }
        translated = output
    }

    /// Whether the whole text matches. It may take a fifth of a second, so it does not belong on an event loop.
    func verdict(on text: UnsafeRawBufferPointer) -> PatternVerdict { pattern_match(translated, translated.utf8.count, text.baseAddress, text.count) }
}
