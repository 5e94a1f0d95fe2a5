/// A parsed condition operator, such as `ForAllValues:StringNotLikeIfExists` (iam.md section 3.2).
struct ConditionOperator: Hashable, Sendable {
    /// What is compared, and how.
    enum Comparison: Hashable, Sendable {
        case string, stringIgnoringCase, pattern
        case number(Order), date(Order)
        case bool, binary, ipAddress, arn
        /// Whether the request has the key.
        case null
    }

    /// The required ordering of the request's value relative to the policy's.
    enum Order: Sendable {
        case equal, less, lessOrEqual, greater, greaterOrEqual

        func holds<Value: Comparable>(_ left: Value, _ right: Value) -> Bool {
            switch self {
            case .equal: left == right
            case .less: left < right
            case .lessOrEqual: left <= right
            case .greater: left > right
            case .greaterOrEqual: left >= right
            }
        }
    }

    /// How many of the request's values must match.
    enum Quantifier: Sendable {
        /// The key has one value.
        case single
        /// `ForAllValues`
        case all
        /// `ForAnyValue`
        case any
    }

    let comparison: Comparison
    /// Whether the condition requires that none of the policy's values match, rather than at least one.
    let isNegated: Bool
    let quantifier: Quantifier
    /// Whether the condition holds for a request without the key (the `IfExists` suffix).
    let hasIfExistsSuffix: Bool

    /// Parses an operator, ignoring case. Fails if it is unknown.
    init?(_ text: String) {
        var name = text.lowercased()[...]
        quantifier = name.drop(prefix: "forallvalues:") ? .all : name.drop(prefix: "foranyvalue:") ? .any : .single
        hasIfExistsSuffix = name.hasSuffix("ifexists")
        if hasIfExistsSuffix { name = name.dropLast("ifexists".count) }
        guard let (comparison, isNegated) = Self.operatorsByName[String(name)] else { return nil }
        if comparison == .null, quantifier != .single || hasIfExistsSuffix { return nil }
        self.comparison = comparison
        self.isNegated = isNegated
    }

    private static let operatorsByName: [String: (Comparison, isNegated: Bool)] = [
        "stringequals": (.string, false), "stringnotequals": (.string, true),
        "stringequalsignorecase": (.stringIgnoringCase, false),
        "stringnotequalsignorecase": (.stringIgnoringCase, true),
        "stringlike": (.pattern, false), "stringnotlike": (.pattern, true),
        "numericequals": (.number(.equal), false), "numericnotequals": (.number(.equal), true),
        "numericlessthan": (.number(.less), false), "numericlessthanequals": (.number(.lessOrEqual), false),
        "numericgreaterthan": (.number(.greater), false), "numericgreaterthanequals": (.number(.greaterOrEqual), false),
        "dateequals": (.date(.equal), false), "datenotequals": (.date(.equal), true),
        "datelessthan": (.date(.less), false), "datelessthanequals": (.date(.lessOrEqual), false),
        "dategreaterthan": (.date(.greater), false), "dategreaterthanequals": (.date(.greaterOrEqual), false),
        "bool": (.bool, false), "binaryequals": (.binary, false),
        "ipaddress": (.ipAddress, false), "notipaddress": (.ipAddress, true),
        // `ArnEquals` and `ArnLike` are equivalent.
        "arnequals": (.arn, false), "arnlike": (.arn, false), "arnnotequals": (.arn, true), "arnnotlike": (.arn, true),
        "null": (.null, false),
    ]
}

extension Substring {
    /// Removes `prefix` if present, and returns whether it was.
    fileprivate mutating func drop(prefix: String) -> Bool {
        guard hasPrefix(prefix) else { return false }
        removeFirst(prefix.count)
        return true
    }
}
