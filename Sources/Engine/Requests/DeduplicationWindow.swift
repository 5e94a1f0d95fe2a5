/// The deduplication window: how long a state machine remembers proposals, so that it executes each once however often
/// it appears in the log.
///
/// This is part of the replicated state, so all nodes must use the same span. A proposal carries its basis, the last
/// index that its node had applied when first proposing it. Any execution of the proposal comes after that index. A
/// copy that arrives within the span of its basis therefore finds the first execution, if there was one, and a later
/// copy is not executed.
package struct DeduplicationWindow: Hashable, Sendable {
    /// The window's length, in log entries.
    package let span: UInt64
    @usableFromInline let faultInjector: RequestFaultInjector

    /// How to handle a proposal that is being applied.
    package enum Verdict<Outcome> {
        /// Execute it and remember the outcome.
        case execute
        /// It was already executed, with this outcome. Change nothing.
        case duplicate(Outcome)
        /// Refuse it and remember the refusal, since an earlier execution may have been forgotten by now.
        case expired
    }

    package init(span: UInt64, faultInjector: RequestFaultInjector = RequestFaultInjector()) {
        self.span = span
        self.faultInjector = faultInjector
    }

    /// - Parameter firstOutcome: The outcome that is remembered under the proposal's ID, if any.
    /// - Parameter basis: The proposal's basis index; 0 sets no bound.
    /// - Parameter index: The index of the entry that is being applied.
    @inlinable
    package func verdict<Outcome>(on firstOutcome: Outcome?, basis: UInt64, at index: UInt64) -> Verdict<Outcome> {
        if let firstOutcome, !faultInjector.isPlanted(.repeatExecutedAgain) { return .duplicate(firstOutcome) }
        guard basis > 0, !faultInjector.isPlanted(.ageNotChecked) else { return .execute }
        return basis < index && index - basis <= span ? .execute : .expired
    }

    /// Returns the log index up to which outcomes are forgotten once the entry at `index` has been executed; 0 for
    /// none.
    package func pruneUpToIndex(at index: UInt64) -> UInt64 {
        let span = faultInjector.isPlanted(.forgottenTooEarly) ? span / 2 : span
        return index > span ? index - span : 0
    }
}
