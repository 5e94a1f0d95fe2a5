internal import API
internal import JSON

/// The shape of a string in an IAM request. Validation errors never show its value (iam-api.md 3.4).
struct IAMText: ScalarShape {
    /// A rule that the whole string must satisfy.
    struct Rule: Sendable {
        /// The regular expression from IAM's model.
        let pattern: String
        /// The message that AWS uses instead of the pattern, after "The specified value for x is invalid."
        var message: String?
        let matches: @Sendable (String) -> Bool
    }

    var length: ClosedRange<Int>?
    var rule: Rule?
    /// Whether the model forbids null in lists of this shape. Validation errors for such lists mention that constraint.
    var isNeverNull = false

    let isSensitive = true
    var placeholder: String { "" }

    init(_ length: ClosedRange<Int>? = nil, _ rule: Rule? = nil) {
        self.length = length
        self.rule = rule
    }

    /// Returns the same shape with a length limit, which AWS enforces only when creating an entity.
    func withLength(_ length: ClosedRange<Int>) -> IAMText { IAMText(length, rule) }

    /// Reads and validates the string. It skips a rule for which AWS has a specific message;
    /// ``validationMessage(of:at:)`` checks such a rule.
    func read(_ value: JSONValue, at path: MemberPath, _ problems: inout Problems) -> String? {
        guard case .string(let text) = value else {
            problems.wrongType(TypeMismatch.scalar(value, as: "a String"))
            return nil
        }
        for constraint in constraints(on: text) where !constraint.holds {
            problems.violation(constraint.text, value: .hidden, at: path)
        }
        return text
    }

    func constraints(on text: String) -> [Constraint] {
        var result = length.map { Constraint.length($0, text.unicodeScalars.count) } ?? []
        if let rule, rule.message == nil {
            result.append(
                Constraint(
                    text: "Member must satisfy regular expression pattern: \(rule.pattern)", holds: rule.matches(text)))
        }
        if isNeverNull { result.append(Constraint(text: "Member must not be null", holds: true)) }
        return result
    }

    /// Returns AWS's specific message if the text breaks the rule; nil if the text is valid or there is no such
    /// message.
    func validationMessage(of text: String, at path: MemberPath) -> String? {
        guard let rule, let sentence = rule.message, !rule.matches(text) else { return nil }
        return "The specified value for \(path) is invalid. \(sentence)"
    }
}
