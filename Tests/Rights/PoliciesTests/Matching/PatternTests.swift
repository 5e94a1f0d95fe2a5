import SeededRandom
import Testing

@testable import Policies

/// Patterns with wildcards and variables, against the plainest way to say the same.
struct PatternTests {
    /// One symbol of a pattern after its variables have got their values.
    private enum Symbol {
        case run, one
        case literal(Character)
    }

    private static func isReference(_ pattern: ArraySlice<Symbol>, _ text: ArraySlice<Character>) -> Bool {
        guard let symbol = pattern.first else { return text.isEmpty }
        let rest = pattern.dropFirst()
        switch symbol {
        case .run: return isReference(rest, text) || !text.isEmpty && isReference(pattern, text.dropFirst())
        case .one: return !text.isEmpty && isReference(rest, text.dropFirst())
        case .literal(let character): return text.first == character && isReference(rest, text.dropFirst())
        }
    }

    private static let values = ["x": "a*", "y": "?", "z": "", "long": "aaéaabaaaab"]

    /// A piece of a pattern as it is written, and what it means; nil for a variable without a value.
    private static func piece(_ generator: inout SplitMix) -> (text: String, symbols: [Symbol]?) {
        switch Int.random(in: 0..<12, using: &generator) {
        case 0: return ("*", [.run])
        case 1: return ("?", [.one])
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
    func `a plain recursive matcher agrees about variables, too`(seed: UInt64) {
        var generator = SplitMix(seed: seed)
        let context = context(Self.values.mapValues { .text($0) })
        var matchCount = 0
        for _ in 0..<1_500 {
            let pieces = (0..<Int.random(in: 0...6, using: &generator)).map { _ in Self.piece(&generator) }
            let symbols = pieces.contains { $0.symbols == nil } ? nil : pieces.flatMap { $0.symbols ?? [] }
            // A text that fits, now and then changed a little.
            var text = (symbols ?? []).flatMap { symbol -> [Character] in
                switch symbol {
                case .run: Array("ab*é".prefix(Int.random(in: 0...4, using: &generator)))
                case .one: ["é"]
                case .literal(let character): [character]
                }
            }
            if !text.isEmpty, Bool.random(using: &generator) { text[Int.random(in: text.indices, using: &generator)] = "a" }
            let expected = symbols.map { Self.isReference($0[...], text[...]) } ?? false
            matchCount += expected ? 1 : 0
            let pattern = pieces.map(\.text).joined()
            let isMatch = Pattern(pattern.utf8, [.wildcards, .variables]).matches(String(text).utf8.span, context)
            #expect(isMatch == expected, "\(pattern) on \(String(text))")
        }
        #expect(300...1_200 ~= matchCount, "both answers occur")
    }
}
