/// The remaining work allowed for a decision. A step is roughly the cost of comparing eight bytes.
///
/// Policies and requests are each limited in size, but a decision costs their product. Steps are counted rather than
/// timed, so that every node reaches the same result. Once the budget is exhausted, every comparison fails immediately
/// and the result is meaningless. Not thread-safe.
package final class StepBudget {
    /// The budget for one decision, worth a few milliseconds. Typical policies need a few hundred steps.
    package static let decisionMax = 250_000
    /// The cost of a tag lookup, which is a case-insensitive linear search.
    private static let tagLookupCost = 500

    // Skips runtime exclusivity checks, which is safe because the value is only ever read or replaced whole.
    @exclusivity(unchecked) private var remainingSteps: Int

    package init(_ count: Int = decisionMax) { remainingSteps = count }

    package var isExhausted: Bool { remainingSteps < 0 }

    /// - Returns: Whether enough steps were left.
    @discardableResult
    package func consume(_ count: Int) -> Bool {
        remainingSteps -= count
        return remainingSteps >= 0
    }

    /// Looks up a key and charges the cost to the budget.
    func value(of key: ConditionKey, in context: RequestContext) -> ContextValue? {
        let cost =
            switch key {
            case .requestTag, .resourceTag: Self.tagLookupCost
            case .known, .principalTag, .other: 16
            }
        guard consume(cost) else { return nil }
        let value = context(key)
        switch value {
        case .text(let text)?, .emailAddress(let text, _)?: consume(text.utf8.count / 8)
        case .texts(let texts)?, .tagCaseVariants(let texts)?: consume(texts.count * 8)
        case .time?, .unknown?, nil: break
        }
        return value
    }
}
