package import Crypto
internal import Encodings
package import JSON

/// A constraint on one member, in the terms of AWS's model: a type and its limits.
package protocol Shape<Value>: Sendable {
    associatedtype Value: Sendable
    /// What a member reads as that is missing or wrong. Never reaches an operation.
    var placeholder: Value { get }
    /// Checks `value` and converts it; notes in `problems` what is wrong, and returns `nil` when no value can be made of it.
    func read(_ value: JSONValue, at path: MemberPath, _ problems: inout Problems) -> Value?
}

/// A shape whose lists report their elements' faults as one fault of the list, as AWS does for lists of scalars:
/// `Value '[a, b]' at 'tagKeys' failed to satisfy constraint: Member must satisfy constraint: [Member must have length ...]`.
package protocol ScalarShape: Shape where Value == String {
    /// The text of each constraint, with what decides it.
    func constraints(on text: String) -> [Constraint]
    var isSensitive: Bool { get }
}

/// One constraint: its text, and whether the value at hand keeps it.
package struct Constraint {
    package let text: String
    package let holds: Bool

    package init(text: String, holds: Bool) { (self.text, self.holds) = (text, holds) }
}

/// Text with limits on its length, a pattern or a closed set of values.
package struct StringShape: ScalarShape {
    /// Limits on the number of Unicode scalars, which is what AWS's model counts. `nil` where others judge the text.
    var length: ClosedRange<Int>?
    var pattern: ShapePattern?
    /// The only values allowed, in the order that the text names them.
    package var values: [String]?
    /// Whether the value stays out of validation texts.
    package var isSensitive = false

    package init(_ length: ClosedRange<Int>? = nil, pattern: ShapePattern? = nil, isSensitive: Bool = false) {
        self.length = length
        self.pattern = pattern
        self.isSensitive = isSensitive
    }

    package init(oneOf values: [String]) { self.values = values }

    package var placeholder: String { "" }

    package func read(_ value: JSONValue, at path: MemberPath, _ problems: inout Problems) -> String? {
        guard case .string(let text) = value else {
            problems.wrongType(TypeMismatch.scalar(value, as: "a String"))
            return nil
        }
        if isSatisfied(by: text) { return text }
        for constraint in constraints(on: text) where !constraint.holds {
            problems.violation(constraint.text, value: isSensitive ? .hidden : .text(text), at: path)
        }
        return text
    }

    /// The common case, without making any text.
    package func isSatisfied(by text: String) -> Bool {
        if let length, !length.contains(text.unicodeScalars.count) { return false }
        if let pattern, !pattern.matches(text.utf8) { return false }
        if let values, !values.contains(text) { return false }
        return true
    }

    /// A minimum of 0 as well: AWS names it with the others when an item of a list breaks one of them (behaviour 1.5).
    package func constraints(on text: String) -> [Constraint] {
        var result: [Constraint] = []
        if let length { result += Constraint.length(length, text.unicodeScalars.count) }
        if let pattern {
            result.append(Constraint(text: "Member must satisfy regular expression pattern: \(pattern.text)", holds: pattern.matches(text.utf8)))
        }
        if let values {
            result.append(
                Constraint(text: "Member must satisfy enum value set: [\(values.joined(separator: ", "))]", holds: values.contains(text)))
        }
        return result
    }
}

/// Text that is a secret: read into ``SecretBytes``, counted in UTF-8 bytes, and never shown.
///
/// The model counts characters and the documentation bytes; bytes are the stricter, and what storage must hold.
package struct SecretTextShape: Shape {
    package let length: ClosedRange<Int>
    /// Checked on the bytes.
    let pattern: ShapePattern?

    package init(length: ClosedRange<Int>, pattern: ShapePattern? = nil) { (self.length, self.pattern) = (length, pattern) }

    package var placeholder: SecretBytes { SecretBytes(count: 0) { _ in } }

    package func read(_ value: JSONValue, at path: MemberPath, _ problems: inout Problems) -> SecretBytes? {
        guard case .secret(let text) = value else {
            problems.wrongType(TypeMismatch.scalar(value, as: "a String"))
            return nil
        }
        problems.checkHiddenLength(text.count, length, at: path)
        if let pattern, !text.withUnsafeBytes({ pattern.matches($0) }) {
            problems.violation("Member must satisfy regular expression pattern: \(pattern.text)", value: .hidden, at: path)
        }
        return text
    }
}

/// Bytes that are a secret, in base64 on the wire (RFC 4648 section 4).
package struct SecretBlobShape: Shape {
    package static let notBase64 = "Value can not be converted to a Blob: Invalid Base64 encoding"

    /// In bytes after decoding.
    package let length: ClosedRange<Int>

    package init(length: ClosedRange<Int>) { self.length = length }

    package var placeholder: SecretBytes { SecretBytes(count: 0) { _ in } }

    package func read(_ value: JSONValue, at path: MemberPath, _ problems: inout Problems) -> SecretBytes? {
        guard case .secret(let text) = value else {
            problems.wrongType(TypeMismatch.scalar(value, as: "a Blob"))
            return nil
        }
        guard let bytes = Base64.decode(text) else {
            // AWS quotes the text here; a secret is not quoted.
            problems.wrongType(Self.notBase64)
            return nil
        }
        problems.checkHiddenLength(bytes.count, length, at: path)
        return bytes
    }
}

/// A whole number.
package struct IntegerShape: Shape {
    /// The model's type, as SerializationException texts name it.
    package enum Width: String, Sendable {
        case integer = "an Integer"
        case long = "a Long"
    }

    var range: ClosedRange<Int64>?
    let width: Width

    package init(range: ClosedRange<Int64>? = nil, width: Width = .integer) { (self.range, self.width) = (range, width) }

    package var placeholder: Int64 { 0 }

    package func read(_ value: JSONValue, at path: MemberPath, _ problems: inout Problems) -> Int64? {
        // A fraction, an exponent or 20 digits are not a whole number of the model's width.
        guard case .number(let number) = value, let integer = number.int64, width == .long || Int32(exactly: integer) != nil else {
            problems.wrongType(TypeMismatch.scalar(value, as: width.rawValue))
            return nil
        }
        guard let range else { return integer }
        if integer > range.upperBound {
            problems.violation("Member must have value less than or equal to \(range.upperBound)", value: .text(number.text), at: path)
        }
        if integer < range.lowerBound {
            problems.violation("Member must have value greater than or equal to \(range.lowerBound)", value: .text(number.text), at: path)
        }
        return integer
    }
}

/// `true` or `false`.
package struct BooleanShape: Shape {
    package init() {}

    package var placeholder: Bool { false }

    package func read(_ value: JSONValue, at path: MemberPath, _ problems: inout Problems) -> Bool? {
        guard case .bool(let flag) = value else {
            problems.wrongType(TypeMismatch.scalar(value, as: "a Boolean"))
            return nil
        }
        return flag
    }
}

extension Constraint {
    /// The two constraints that a length has, in AWS's order.
    package static func length(_ length: ClosedRange<Int>, _ count: Int) -> [Constraint] {
        [
            Constraint(text: "Member must have length less than or equal to \(length.upperBound)", holds: count <= length.upperBound),
            Constraint(text: "Member must have length greater than or equal to \(length.lowerBound)", holds: count >= length.lowerBound),
        ]
    }
}

extension Problems {
    fileprivate mutating func checkHiddenLength(_ count: Int, _ length: ClosedRange<Int>, at path: MemberPath) {
        guard !length.contains(count) else { return }
        for constraint in Constraint.length(length, count) where !constraint.holds {
            violation(constraint.text, value: .hidden, at: path)
        }
    }
}

/// The sentences of SerializationException for a member of the wrong JSON type (behaviour 1.4; none of them quotes the value).
package enum TypeMismatch {
    package static func scalar(_ value: JSONValue, as type: String) -> String {
        switch value {
        case .array: "Start of list found where not expected"
        case .object: "Start of structure or map found where not expected."
        case .bool(true): "TRUE_VALUE can not be converted to \(type)"
        case .bool(false): "FALSE_VALUE can not be converted to \(type)"
        case .number(let number):
            number.int64 == nil ? "DECIMAL_VALUE can not be converted to \(type)" : "NUMBER_VALUE can not be converted to \(type)"
        case .string, .secret: "STRING_VALUE can not be converted to \(type)"
        case .null: "NULL_VALUE can not be converted to \(type)"
        }
    }

    static func list(_ value: JSONValue) -> String {
        if case .object = value { "Start of structure or map found where not expected." } else { "Expected list or null" }
    }

    package static func structure(_ value: JSONValue) -> String {
        if case .array = value { "Start of list found where not expected" } else { "Expected null" }
    }
}
