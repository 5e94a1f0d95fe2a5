internal import Encodings

/// The values that a condition compares with, compiled for its operator (iam.md section 3.2).
enum ConditionValues: Hashable, Sendable {
    /// The patterns contain wildcards only if the operator supports them.
    case texts([Pattern])
    case textsIgnoringCase([Pattern])
    case arns([Pattern])
    case numbers([Double], ConditionOperator.Order)
    /// In milliseconds since 1970.
    case dates([Int64], ConditionOperator.Order)
    case bools([Bool])
    case binaries([[UInt8]])
    case networks([IPNetwork])
    /// The values of `Null`: whether the key must be absent.
    case mustBeAbsent([Bool])
    /// The operator requires numbers, dates or Booleans, but no value could be parsed as one.
    case unparsable

    /// Whether any of these values matches `value`. A value with an unresolved variable matches nothing (section 3.6).
    ///
    /// - Returns: Nil if `value` cannot be compared at all, in which case even a negated condition fails.
    func match(_ value: ContextValue, _ context: RequestContext, _ steps: StepBudget) -> Bool? {
        if case .dates(let dates, let order) = self, case .time(let time) = value {
            return dates.contains { order.holds(time, $0) }
        }
        guard let text = value.singleValue else { return nil }
        let bytes = text.utf8.span
        guard steps.consume(stepCount(forByteCount: bytes.count)) else { return nil }
        switch self {
        case .texts(let patterns): return patterns.contains { $0.matches(bytes, context, steps) }
        case .textsIgnoringCase(let patterns):
            return patterns.contains {
                Self.matchesAfterSubstitution($0, context) { $0.isSameIgnoringCase(as: bytes, steps) }
            }
        case .arns(let patterns):
            return patterns.contains {
                Self.matchesAfterSubstitution($0, context) { Self.matches(arn: $0, bytes, steps) }
            }
        case .numbers(let numbers, let order):
            return Self.parseNumber(text).map { number in numbers.contains { order.holds(number, $0) } }
        case .dates(let dates, let order):
            return PolicyDate.milliseconds(text).map { date in dates.contains { order.holds(date, $0) } }
        case .bools(let bools): return Self.parseBool(text).map(bools.contains)
        case .binaries(let binaries): return binaries.contains { $0.span.isSame(as: bytes) }
        // A value that is not an IP address is in no network.
        case .networks(let networks):
            return IPNetwork(text).map { value in networks.contains { $0.contains(value.start) } } ?? false
        case .mustBeAbsent, .unparsable: return nil
        }
    }

    /// The cost of comparing a text with these values, excluding the steps that wildcard matching counts itself.
    private func stepCount(forByteCount byteCount: Int) -> Int {
        switch self {
        case .texts, .mustBeAbsent, .unparsable: 4
        case .textsIgnoringCase(let patterns), .arns(let patterns): 4 + patterns.count * (4 + byteCount / 8)
        case .numbers, .dates, .bools, .binaries, .networks: 128 + 4 * byteCount
        }
    }

    private static func matchesAfterSubstitution(
        _ pattern: Pattern, _ context: RequestContext, _ isMatch: (Span<UInt8>) -> Bool
    ) -> Bool {
        guard let substitutedPattern = pattern.substitutingVariables(context) else { return false }
        return isMatch(substitutedPattern.span)
    }

    /// Matches the last ARN field separately. Wildcards can span colons only there, since both sides have exactly five
    /// colons before it.
    private static func matches(arn pattern: Span<UInt8>, _ text: Span<UInt8>, _ steps: StepBudget) -> Bool {
        if pattern.count == 1, pattern[0] == Wildcard.anySequence { return true }
        guard let patternOffset = pattern.lastARNFieldOffset, let textOffset = text.lastARNFieldOffset else {
            return false
        }
        return Wildcard.matches(pattern.extracting(first: patternOffset), text.extracting(first: textOffset), steps)
            && Wildcard.matches(pattern.extracting(patternOffset...), text.extracting(textOffset...), steps)
    }

    static func parseBool(_ text: String) -> Bool? {
        text.isSameIgnoringCase(as: "true") ? true : text.isSameIgnoringCase(as: "false") ? false : nil
    }

    /// Parses integers and decimals, exact to 15 digits.
    static func parseNumber(_ text: String) -> Double? {
        // Swift's parser also accepts forms such as `inf` and `0x10`.
        guard text.utf8.allSatisfy({ PolicyASCII.isDigit($0) || "+-.eE".utf8.contains($0) }) else { return nil }
        return Double(text)
    }
}
