import SeededRandom
import Testing

@testable import Policies

/// Compares patterns that have wildcards and variables with a naive reference matcher.
struct PatternTests {
    /// One symbol of a pattern after variable substitution.
    private enum Symbol {
        case anySequence, anyCharacter
        case literal(Character)
    }

    private static func referenceMatches(_ pattern: ArraySlice<Symbol>, _ text: ArraySlice<Character>) -> Bool {
        guard let symbol = pattern.first else { return text.isEmpty }
        let rest = pattern.dropFirst()
        switch symbol {
        case .anySequence:
            return referenceMatches(rest, text) || !text.isEmpty && referenceMatches(pattern, text.dropFirst())
        case .anyCharacter: return !text.isEmpty && referenceMatches(rest, text.dropFirst())
        case .literal(let character): return text.first == character && referenceMatches(rest, text.dropFirst())
        }
    }

    private static let values = ["x": "a*", "y": "?", "z": "", "long": "aaéaabaaaab"]

    /// Returns a random pattern fragment and its symbols. The symbols are nil for a variable without a value.
    private static func piece(_ generator: inout SplitMix) -> (text: String, symbols: [Symbol]?) {
        switch Int.random(in: 0..<12, using: &generator) {
        case 0: return ("*", [.anySequence])
        case 1: return ("?", [.anyCharacter])
        case 2: return ("${*}", [.literal("*")])
        case 3: return ("${none}", nil)
        case 4: return ("${none, 'b'}", [.literal("b")])
        case 5...7:
            let (name, value) = values.randomElement(using: &generator) ?? ("z", "")
            return ("${\(name)}", value.map { .literal($0) })
        default:
            let character = "aabé".randomElement(using: &generator) ?? "a"
            return (String(character), [.literal(character)])
        }
    }

    @Test(arguments: sampled(1...4))
    func `a naive recursive matcher agrees on patterns with variables`(seed: UInt64) {
        var generator = SplitMix(seed: seed)
        let context = context(Self.values.mapValues { .text($0) })
        var matchCount = 0
        for _ in 0..<1_500 {
            let pieces = (0..<Int.random(in: 0...6, using: &generator)).map { _ in Self.piece(&generator) }
            let symbols = pieces.contains { $0.symbols == nil } ? nil : pieces.flatMap { $0.symbols ?? [] }
            // Build a matching text, then sometimes change one character.
            var text = (symbols ?? []).flatMap { symbol -> [Character] in
                switch symbol {
                case .anySequence: Array("ab*é".prefix(Int.random(in: 0...4, using: &generator)))
                case .anyCharacter: ["é"]
                case .literal(let character): [character]
                }
            }
            if !text.isEmpty, Bool.random(using: &generator) {
                text[Int.random(in: text.indices, using: &generator)] = "a"
            }
            let expected = symbols.map { Self.referenceMatches($0[...], text[...]) } ?? false
            matchCount += expected ? 1 : 0
            let pattern = pieces.map(\.text).joined()
            let isMatch = Pattern(pattern.utf8, [.wildcards, .variables]).matches(String(text).utf8.span, context)
            #expect(isMatch == expected, "\(pattern) on \(String(text))")
        }
        #expect(300...1_200 ~= matchCount, "both answers occur")
    }
}
