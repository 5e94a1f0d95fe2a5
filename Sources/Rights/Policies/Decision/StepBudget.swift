/// How much work is left for a decision. A step is about as much work as comparing eight bytes.
///
/// Policies and requests each have limits, but a decision costs their product. Steps are counted, not timed, so that every node gives the same
/// answer. Once the budget is exhausted every comparison fails at once, and the result means nothing. For one thread.
package final class StepBudget {
    /// Of one decision: a few milliseconds. Usual policies need some hundred steps.
    package static let decisionMax = 250_000
    /// Tags are searched one by one, without regard to case.
    private static let perTagLookup = 500

    // No check of exclusive access at run time: it is only ever read or replaced whole.
    @exclusivity(unchecked) private var left: Int

    package init(_ count: Int = decisionMax) { left = count }

    package var isExhausted: Bool { left < 0 }

    /// - Returns: Whether there were that many steps left.
    @discardableResult
    package func take(_ count: Int) -> Bool {
        left -= count
        return left >= 0
    }

    /// Looks a key up, and counts that.
    func value(of key: ConditionKey, in context: RequestContext) -> ContextValue? {
        let cost =
            switch key {
            case .requestTag, .resourceTag: Self.perTagLookup
            case .known, .principalTag, .other: 16
            }
        guard take(cost) else { return nil }
        let value = context(key)
        switch value {
        case .text(let text)?, .address(let text, _)?: take(text.utf8.count / 8)
        case .texts(let texts)?, .spellings(let texts)?: take(texts.count * 8)
        case .time?, .unknown?, nil: break
        }
        return value
    }
}
