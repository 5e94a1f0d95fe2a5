internal import CPCRE2

/// A regular expression in Java's dialect, which AWS uses for `AllowedPattern`. PCRE2 does the matching.
struct JavaPattern: Sendable {
    private let translated: String

    /// - Returns: Nil for constructs that PCRE2 would interpret differently from Java: nested classes, class
    ///   intersections, and verbs.
    init?(_ text: String) {
        var translator = JavaPatternTranslator(text)
        guard let translated = translator.translate() else { return nil }
        self.translated = translated
    }

    /// Matches the whole text, or each item of a list. It can take up to 200 ms, so do not call it on an event loop.
    func match(on text: UnsafeRawBufferPointer, isList: Bool = false) -> PatternVerdict {
        pattern_match(translated, translated.utf8.count, text.baseAddress, text.count, isList)
    }
}
