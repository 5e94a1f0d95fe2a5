extension Condition {
    /// Maximum number of values that ``describe(negated:)`` lists.
    private static let listedValuesMax = 8

    /// Describes the condition, or its negation, in plain English: `aws:SourceIp is in 10.0.0.0/8`.
    func describe(negated: Bool) -> String {
        let keyName = text.drop { $0 != " " }.dropFirst()
        if case .mustBeAbsent(let mustBeAbsent) = values, Set(mustBeAbsent).count == 1 {
            return "\(keyName) is \(mustBeAbsent[0] != negated ? "absent" : "present")"
        }
        let keyPhrase =
            switch conditionOperator.quantifier {
            case .single: "\(keyName)"
            case .all, .any:
                "\((conditionOperator.quantifier == .all) != negated ? "every" : "some") value of \(keyName)"
            }
        let overflowSuffix =
            originalValues.count > Self.listedValuesMax
            ? ", and \(originalValues.count - Self.listedValuesMax) more" : ""
        let valueList =
            originalValues.count == 1
            ? originalValues[0]
            : "[\(originalValues.prefix(Self.listedValuesMax).joined(separator: ", "))\(overflowSuffix)]"
        let isNegative = conditionOperator.isNegated != negated
        // A negated operator already holds when the key is absent.
        let absenceSuffix =
            !conditionOperator.hasIfExistsSuffix || conditionOperator.isNegated
            ? "" : negated ? " (and is present)" : " (or is absent)"
        return "\(keyPhrase) is \(isNegative ? "not " : "")\(relation)\(valueList)\(absenceSuffix)"
    }

    private var relation: String {
        switch conditionOperator.comparison {
        case .ipAddress: "in "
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
