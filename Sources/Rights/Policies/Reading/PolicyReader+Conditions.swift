internal import Encodings
internal import JSON

extension PolicyReader {
    /// Parses `Condition`: a map from operators to maps from keys to values.
    mutating func readConditions(_ json: JSONValue?, isAllow: Bool) throws(PolicyError) -> [Condition] {
        guard let json else { return [] }
        guard case .object(let operators) = json else { throw failure(.malformed(.condition)) }
        var conditions: [Condition] = []
        for member in operators {
            guard let comparison = ConditionOperator(member.name) else {
                throw failure(.malformed(.condition), member.name)
            }
            guard case .object(let keys) = member.value, !keys.isEmpty else { throw failure(.malformed(.condition)) }
            for key in keys {
                guard !key.name.isEmpty else { throw failure(.malformed(.condition)) }
                if !use.hasPrincipals, !key.name.contains(":") { recordViolation(.noVendor) }
                let written = try readValues(key.value)
                let addressKeys = [":email", ":domain", ":sourceidentity", ":rolesessionname"]
                let isAddress = addressKeys.contains(where: key.name.lowercased().hasSuffix)
                let addresses = isAddress ? compile(written.map { $0.lowercased() }, for: comparison.comparison) : nil
                conditions.append(
                    Condition(
                        text: "\(member.name) \(key.name)", comparison: comparison, key: ConditionKey(key.name),
                        values: compile(written, for: comparison.comparison), lowercasedValues: addresses,
                        originalValues: written, isInDeny: !isAllow, use: use))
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
        case .string: .texts(texts.map { Pattern($0.utf8, variables) })
        case .stringIgnoringCase: .textsIgnoringCase(texts.map { Pattern($0.utf8, variables) })
        case .pattern: .texts(patterns(texts))
        case .arn: .arns(arns(texts))
        case .address: .networks(parseValues(texts) { Network($0) })
        case .number(let order): comparableValues(texts, ConditionValues.number) { .numbers($0, order) }
        case .date(let order): comparableValues(texts, PolicyDate.milliseconds) { .dates($0, order) }
        case .bool: comparableValues(texts, ConditionValues.bool) { .bools($0) }
        case .binary: comparableValues(texts, Base64.decodeIgnoringSpareBits) { .binaries($0) }
        case .null: .absence(parseValues(texts, ConditionValues.bool))
        }
    }

    private mutating func patterns(_ texts: [String]) -> [Pattern] {
        if texts.contains(where: { $0.utf8.count > PolicyError.Limit.patternBytes.rawValue }) {
            recordViolation(.limitExceeded(.patternBytes))
        }
        return texts.map { Pattern($0.utf8, variables.union(.wildcards)) }
    }

    private mutating func arns(_ texts: [String]) -> [Pattern] {
        let patterns = patterns(texts)
        // A variable may supply the missing ARN fields.
        let arns = patterns.filter {
            $0.hasVariables || $0.bytes == [Wildcard.anySequence] || $0.bytes.span.lastARNFieldOffset != nil
        }
        if arns.count < patterns.count { recordViolation(.conditionValue) }
        return arns
    }

    /// Returns the values that parse, and records a violation if any does not.
    private mutating func parseValues<Value>(_ texts: [String], _ read: (String) -> Value?) -> [Value] {
        let values = texts.compactMap(read)
        if values.count < texts.count { recordViolation(.conditionValue) }
        return values
    }

    /// Yields `unreadable` if no value parses, so that even a negated condition fails (section 3.2).
    private mutating func comparableValues<Value>(
        _ texts: [String], _ read: (String) -> Value?, _ make: ([Value]) -> ConditionValues
    ) -> ConditionValues {
        let values = parseValues(texts, read)
        return values.isEmpty && !texts.isEmpty ? .unreadable : make(values)
    }
}
