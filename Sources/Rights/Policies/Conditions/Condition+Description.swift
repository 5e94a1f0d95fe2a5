extension Condition {
    /// Maximum number of values that ``describe(negated:)`` lists.
    private static let shownValuesMax = 8

    /// Describes the condition, or its negation, in plain English: `aws:SourceIp is in 10.0.0.0/8`.
    func describe(negated: Bool) -> String {
        let name = text.drop { $0 != " " }.dropFirst()
        if case .absence(let isWanted) = values, Set(isWanted).count == 1 {
            return "\(name) is \(isWanted[0] != negated ? "absent" : "present")"
        }
        let subject =
            switch comparison.quantifier {
            case .one: "\(name)"
            case .all, .any: "\((comparison.quantifier == .all) != negated ? "every" : "some") value of \(name)"
            }
        let more =
            originalValues.count > Self.shownValuesMax ? ", and \(originalValues.count - Self.shownValuesMax) more" : ""
        let list =
            originalValues.count == 1
            ? originalValues[0] : "[\(originalValues.prefix(Self.shownValuesMax).joined(separator: ", "))\(more)]"
        let isNot = comparison.isNegated != negated
        // A negated operator already holds when the key is absent.
        let absent =
            !comparison.isIfExists || comparison.isNegated ? "" : negated ? " (and is present)" : " (or is absent)"
        return "\(subject) is \(isNot ? "not " : "")\(relation)\(list)\(absent)"
    }

    private var relation: String {
        switch comparison.comparison {
        case .address: "in "
        case .pattern, .arn: "like "
        case .number(.less): "less than "
        case .number(.lessOrEqual): "at most "
        case .number(.greater): "more than "
        case .number(.greaterOrEqual): "at least "
        case .date(.less): "before "
        case .date(.lessOrEqual): "at or before "
        case .date(.greater): "after "
        case .date(.greaterOrEqual): "at or after "
        case .string, .stringIgnoringCase, .number(.equal), .date(.equal), .bool, .binary, .null:
            originalValues.count == 1 ? "" : "one of "
        }
    }
}
