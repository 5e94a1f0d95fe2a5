internal import CPCRE2

/// A regular expression in Java's dialect, which AWS takes as `AllowedPattern`. PCRE2 does the matching.
struct JavaPattern: Sendable {
    private let translated: String

    /// - Returns: Nil for what would mean something else to PCRE2 than to Java: classes within classes, their intersections, and verbs.
    init?(_ text: String) {
        var translator = JavaPatternTranslator(text)
        guard let translated = translator.translate() else { return nil }
        self.translated = translated
    }

    /// Whether the whole text matches, or each item of a list. It may take a fifth of a second, so it does not belong on an event loop.
    func verdict(on text: UnsafeRawBufferPointer, isList: Bool = false) -> PatternVerdict {
        pattern_match(translated, translated.utf8.count, text.baseAddress, text.count, isList)
    }
}
