/// A compiled policy string to match texts against, with wildcards encoded and variables extracted (iam.md section
/// 3.5).
struct Pattern: Hashable, Sendable {
    /// The special syntax that is enabled in a pattern's text.
    struct Features: OptionSet {
        let rawValue: Int
        static let wildcards = Features(rawValue: 1)
        static let variables = Features(rawValue: 2)
    }

    /// The text without its variables.
    let bytes: [UInt8]
    private let variables: [Variable]
    /// The length of the literal prefix before any wildcard or variable. Every matching text starts with this prefix.
    let literalPrefixLength: Int
    /// The number of variables before the first wildcard.
    private let leadingVariableCount: Int

    /// The pattern as written, without its variables.
    var text: String {
        String(
            decoding: bytes.map {
                $0 == Wildcard.anySequence ? UInt8(ascii: "*") : $0 == Wildcard.anyCharacter ? UInt8(ascii: "?") : $0
            }, as: UTF8.self)
    }

    var hasVariables: Bool { !variables.isEmpty }
    var variableKeys: [ConditionKey] { variables.compactMap(\.key) }
    var hasWildcards: Bool { bytes.contains { $0 >= Wildcard.anyCharacter } }

    init(_ text: some Collection<UInt8>, _ features: Features) {
        var bytes: [UInt8] = []
        var variables: [Variable] = []
        var remainder = text[...]
        while let byte = remainder.popFirst() {
            switch byte {
            case UInt8(ascii: "*") where features.contains(.wildcards): bytes.append(Wildcard.anySequence)
            case UInt8(ascii: "?") where features.contains(.wildcards): bytes.append(Wildcard.anyCharacter)
            case UInt8(ascii: "$") where features.contains(.variables) && remainder.first == UInt8(ascii: "{"):
                guard let end = remainder.firstIndex(of: UInt8(ascii: "}")) else { fallthrough }
                let variableText = String(decoding: remainder[..<end].dropFirst(), as: UTF8.self)
                remainder = remainder[end...].dropFirst()
                if variableText == "*" || variableText == "?" || variableText == "$" {
                    bytes += variableText.utf8
                } else {
                    variables.append(Variable(variableText, at: bytes.count))
                }
            default: bytes.append(byte)
            }
        }
        let firstWildcard = bytes.firstIndex { $0 >= Wildcard.anyCharacter } ?? bytes.count
        self.bytes = bytes
        self.variables = variables
        literalPrefixLength = min(firstWildcard, variables.first?.position ?? bytes.count)
        leadingVariableCount = variables.count { $0.position <= firstWildcard }
    }

    /// Whether the pattern matches all of `text`. A pattern with an unresolved variable matches nothing.
    func matches(_ text: Span<UInt8>, _ context: RequestContext, _ steps: StepBudget) -> Bool {
        guard steps.consume(1) else { return false }
        // Compare the part before the first wildcard in place, so that typical variables need no allocation.
        var start = 0
        var position = 0
        for variable in variables.prefix(leadingVariableCount) {
            let literal = bytes.span.extracting(start..<variable.position)
            guard text.extracting(position...).begins(with: literal), let value = variable.value(context) else {
                return false
            }
            position += literal.count
            guard text.extracting(position...).begins(with: value.utf8.span) else { return false }
            position += value.utf8.count
            start = variable.position
        }
        let remainder = text.extracting(position...)
        guard leadingVariableCount == variables.count else {
            return substitutingVariables(context, from: leadingVariableCount).map {
                Wildcard.matches($0.span, remainder, steps)
            } ?? false
        }
        return Wildcard.matches(
            bytes.span.extracting(start...), remainder, literalPrefixLength: hasVariables ? 0 : literalPrefixLength,
            steps)
    }

    /// Returns the pattern with its variables replaced by their values.
    ///
    /// - Parameter skippedCount: Skips this many variables, and the text before the last of them.
    /// - Returns: Nil if a variable has no value.
    func substitutingVariables(_ context: RequestContext, from skippedCount: Int = 0) -> [UInt8]? {
        guard hasVariables else { return bytes }
        var result: [UInt8] = []
        var start = skippedCount == 0 ? 0 : variables[skippedCount - 1].position
        for variable in variables[skippedCount...] {
            guard let value = variable.value(context) else { return nil }
            result += bytes[start..<variable.position]
            result += value.utf8
            start = variable.position
        }
        return result + bytes[start...]
    }
}

/// A policy variable and its position in a pattern.
private struct Variable: Hashable, Sendable {
    /// The offset in ``Pattern/bytes`` at which the value is inserted.
    let position: Int
    /// Nil for a malformed variable, which never has a value.
    let key: ConditionKey?
    let defaultValue: String?

    /// - Parameter content: The text between the braces: `key`, or `key, 'default'`.
    init(_ content: String, at position: Int) {
        let parts = content.split(separator: ",", maxSplits: 1, omittingEmptySubsequences: false).map(\.trimmingSpaces)
        let isWellFormed =
            parts.count == 1 || parts[1].utf8.count >= 2 && parts[1].hasPrefix("'") && parts[1].hasSuffix("'")
        self.position = position
        key = isWellFormed && !parts[0].isEmpty ? ConditionKey(String(parts[0])) : nil
        defaultValue = isWellFormed && parts.count == 2 ? String(parts[1].dropFirst().dropLast()) : nil
    }

    /// The variable's value, which is always literal: a `*` in it is not a wildcard.
    func value(_ context: RequestContext) -> String? { key.flatMap(context)?.singleValue ?? defaultValue }
}

extension Substring {
    /// The text without leading and trailing spaces.
    fileprivate var trimmingSpaces: Substring {
        var text = drop { $0 == " " }
        while text.last == " " { text.removeLast() }
        return text
    }
}
