/// Consumes a short text from left to right.
struct TextScanner {
    private(set) var rest: Substring

    init(_ text: String) { rest = text[...] }

    var isAtEnd: Bool { rest.isEmpty }

    mutating func take(while isIncluded: (Character) -> Bool) -> String {
        let taken = rest.prefix(while: isIncluded)
        rest = rest[taken.endIndex...]
        return String(taken)
    }

    mutating func takeDigits() -> String { take { $0.isASCII && $0.isNumber } }

    /// Consumes the next word only if `lookup` knows it.
    mutating func takeWord<Value>(_ lookup: (String) -> Value?) -> Value? {
        var ahead = self
        guard let value = lookup(ahead.take(while: \.isLetter)) else { return nil }
        self = ahead
        return value
    }

    /// Consumes the next character if it is one of these.
    @discardableResult
    mutating func skip(oneOf characters: String) -> Bool {
        guard let next = rest.first, characters.contains(next) else { return false }
        rest.removeFirst()
        return true
    }

    mutating func skipSpaces() { rest = rest.drop(while: \.isWhitespace) }
}
