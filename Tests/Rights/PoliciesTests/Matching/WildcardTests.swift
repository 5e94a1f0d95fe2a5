import SeededRandom
import Testing

@testable import Policies

/// The wildcard engine (iam.md sections 2.7 and 8.1).
struct WildcardTests {
    private static func matches(_ pattern: String, _ text: String) -> Bool {
        Pattern(pattern.utf8, .wildcards).matches(text.utf8.span) { _ in nil }
    }

    @Test(arguments: [
        ("", "", true), ("", "a", false), ("*", "", true), ("*", "a:b/c", true), ("?", "", false), ("?", "a", true),
        ("?", "ab", false),
        ("a*", "a", true), ("a*", "ba", false), ("*a", "ba", true), ("*a", "ab", false), ("a*b", "acb", true),
        ("a*b", "ab", true),
        ("a*b", "acbd", false),
        ("name-??????", "name-AbC123", true), ("name-??????", "name-AbC12", false),
        ("name-??????", "name-x-AbC123", false),
        ("name-*", "name-x-AbC123", true),
        ("*ab*ab*", "abab", true), ("*ab*ab*", "aba", false), ("**", "x", true), ("a**b", "ab", true),
        ("A", "a", false),
        // `?` matches one character, however many bytes it has.
        ("?", "é", true), ("??", "é", false), ("*?é", "üé", true), ("é*", "é", true), ("*é", "aé", true),
        ("a?c", "a𝄞c", true),
    ])
    func `wildcards match the expected texts`(pattern: String, text: String, isMatch: Bool) {
        #expect(Self.matches(pattern, text) == isMatch)
    }

    /// A naive reference matcher, which may take exponential time.
    private static func referenceMatches(_ pattern: ArraySlice<Character>, _ text: ArraySlice<Character>) -> Bool {
        guard let symbol = pattern.first else { return text.isEmpty }
        let rest = pattern.dropFirst()
        if symbol == "*", referenceMatches(rest, text) { return true }
        guard let character = text.first else { return false }
        let isCovered = symbol == "*" || symbol == "?" || symbol == character
        return isCovered && referenceMatches(symbol == "*" ? pattern : rest, text.dropFirst())
    }

    @Test(arguments: sampled(1...5))
    func `a naive recursive matcher agrees`(seed: UInt64) {
        var generator = SplitMix(seed: seed)
        var matchCount = 0
        for _ in 0..<1_000 {
            // The pattern is a prefix of the text with some characters replaced, often by wildcards, so that long
            // stretches match.
            let text = (0..<Int.random(in: 0...24, using: &generator)).map { _ in
                "aaaaab:é".randomElement(using: &generator) ?? "a"
            }
            let pattern = text.prefix(Int.random(in: 0...24, using: &generator)).map { character in
                Int.random(in: 0..<6, using: &generator) > 0
                    ? character : "ab:é*?**".randomElement(using: &generator) ?? "a"
            }
            let expected = Self.referenceMatches(pattern[...], text[...])
            matchCount += expected ? 1 : 0
            #expect(Self.matches(String(pattern), String(text)) == expected, "\(String(pattern)) on \(String(text))")
        }
        #expect(matchCount > 100, "both answers occur")
    }
}
