internal import Encodings
internal import JSON

extension PolicyReader {
    /// Parses `Condition`: a map from operators to maps from keys to values.
    mutating func readConditions(_ json: JSONValue?, isAllow: Bool) throws(PolicyError) -> [Condition] {
        guard let json else { return [] }
        guard case .object(let operators) = json else { throw failure(.malformed(.condition)) }
        var conditions: [Condition] = []
        for member in operators {
            guard let conditionOperator = ConditionOperator(member.name) else {
                throw failure(.malformed(.condition), member.name)
            }
            guard case .object(let keys) = member.value, !keys.isEmpty else { throw failure(.malformed(.condition)) }
            for key in keys {
                guard !key.name.isEmpty else { throw failure(.malformed(.condition)) }
                if !use.hasPrincipals, !key.name.contains(":") { recordViolation(.missingServicePrefix) }
                let originalValues = try readValues(key.value)
                let emailKeySuffixes = [":email", ":domain", ":sourceidentity", ":rolesessionname"]
                let mayHoldEmail = emailKeySuffixes.contains(where: key.name.lowercased().hasSuffix)
                let lowercasedValues =
                    mayHoldEmail
                    ? compile(originalValues.map { $0.lowercased() }, for: conditionOperator.comparison) : nil
                conditions.append(
                    Condition(
                        text: "\(member.name) \(key.name)", conditionOperator: conditionOperator,
                        key: ConditionKey(key.name),
                        values: compile(originalValues, for: conditionOperator.comparison),
                        lowercasedValues: lowercasedValues,
                        originalValues: originalValues, isInDeny: !isAllow, use: use))
            }
        }
        return conditions
    }

    /// Numbers and Booleans are converted to text. A list may be empty.
    private mutating func readValues(_ json: JSONValue) throws(PolicyError) -> [String] {
        let list = if case .array(let elements) = json { elements } else { [json] }
        if list.count > PolicyError.Limit.values.rawValue { recordViolation(.limitExceeded(.values)) }
        var texts: [String] = []
        for element in list {
            switch element {
            case .string(let text): texts.append(text)
            case .number(let number): texts.append(number.text)
            case .bool(let flag): texts.append(flag ? "true" : "false")
            case .null, .secret, .array, .object: throw failure(.malformed(.condition))
            }
        }
        return texts
    }

    private mutating func compile(_ texts: [String], for comparison: ConditionOperator.Comparison) -> ConditionValues {
        switch comparison {
        case .string: .texts(texts.map { Pattern($0.utf8, variableFeatures) })
        case .stringIgnoringCase: .textsIgnoringCase(texts.map { Pattern($0.utf8, variableFeatures) })
        case .pattern: .texts(compilePatterns(texts))
        case .arn: .arns(compileARNPatterns(texts))
        case .ipAddress: .networks(parseValues(texts) { IPNetwork($0) })
        case .number(let order): comparableValues(texts, ConditionValues.parseNumber) { .numbers($0, order) }
        case .date(let order): comparableValues(texts, PolicyDate.milliseconds) { .dates($0, order) }
        case .bool: comparableValues(texts, ConditionValues.parseBool) { .bools($0) }
        case .binary: comparableValues(texts, Base64.decodeIgnoringSpareBits) { .binaries($0) }
        case .null: .mustBeAbsent(parseValues(texts, ConditionValues.parseBool))
        }
    }

    private mutating func compilePatterns(_ texts: [String]) -> [Pattern] {
        if texts.contains(where: { $0.utf8.count > PolicyError.Limit.patternBytes.rawValue }) {
            recordViolation(.limitExceeded(.patternBytes))
        }
        return texts.map { Pattern($0.utf8, variableFeatures.union(.wildcards)) }
    }

    private mutating func compileARNPatterns(_ texts: [String]) -> [Pattern] {
        let patterns = compilePatterns(texts)
        // A variable may supply the missing ARN fields.
        let arns = patterns.filter {
            $0.hasVariables || $0.bytes == [Wildcard.anySequence] || $0.bytes.span.lastARNFieldOffset != nil
        }
        if arns.count < patterns.count { recordViolation(.invalidConditionValue) }
        return arns
    }

    /// Returns the values that parse, and records a violation if any does not.
    private mutating func parseValues<Value>(_ texts: [String], _ read: (String) -> Value?) -> [Value] {
        let values = texts.compactMap(read)
        if values.count < texts.count { recordViolation(.invalidConditionValue) }
        return values
    }

    /// Returns `.unparsable` if no value parses, so that even a negated condition fails (iam.md section 3.2).
    private mutating func comparableValues<Value>(
        _ texts: [String], _ read: (String) -> Value?, _ make: ([Value]) -> ConditionValues
    ) -> ConditionValues {
        let values = parseValues(texts, read)
        return values.isEmpty && !texts.isEmpty ? .unparsable : make(values)
    }
}
