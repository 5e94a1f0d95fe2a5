package import JSON

/// An integer in a form, where all values arrive as text.
package struct QueryInteger: Shape {
    package let range: ClosedRange<Int>
    /// Whether validation messages omit the value. IAM omits it; STS shows it.
    let isSensitive: Bool

    package init(range: ClosedRange<Int>, isSensitive: Bool = true) {
        self.range = range
        self.isSensitive = isSensitive
    }

    package var placeholder: Int { range.lowerBound }

    package func read(_ value: JSONValue, at path: MemberPath, _ problems: inout Problems) -> Int? {
        guard case .string(let text) = value, let number = Int(text) else {
            problems.wrongType(TypeMismatch.scalar(value, as: "an Integer"))
            return nil
        }
        let displayedValue = isSensitive ? Problems.Shown.hidden : .text(text)
        if number > range.upperBound {
            problems.violation(
                "Member must have value less than or equal to \(range.upperBound)", value: displayedValue, at: path)
        } else if number < range.lowerBound {
            problems.violation(
                "Member must have value greater than or equal to \(range.lowerBound)", value: displayedValue, at: path)
        }
        return number
    }
}

/// `true` or `false` in a form.
package struct QueryBoolean: Shape {
    package init() {}

    package var placeholder: Bool { false }

    package func read(_ value: JSONValue, at path: MemberPath, _ problems: inout Problems) -> Bool? {
        if case .string(let text) = value, let flag = Bool(text.lowercased()) { return flag }
        problems.wrongType(TypeMismatch.scalar(value, as: "a Boolean"))
        return nil
    }
}

/// A list in a form. An empty list is sent as an empty string.
package struct QueryList<List: Shape>: Shape {
    let list: List

    package init(_ list: List) { self.list = list }

    package var placeholder: List.Value { list.placeholder }

    package func read(_ value: JSONValue, at path: MemberPath, _ problems: inout Problems) -> List.Value? {
        if case .string("") = value { return list.read(.array([]), at: path, &problems) }
        return list.read(value, at: path, &problems)
    }
}
