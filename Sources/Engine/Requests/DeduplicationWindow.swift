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
    @usableFromInline let flaw: RequestFlaw

    /// How to handle a proposal that is being applied.
    package enum Verdict<Outcome> {
        /// Execute it and remember the outcome.
        case fresh
        /// It was already executed, with this outcome. Change nothing.
        case repeated(Outcome)
        /// Refuse it and remember the refusal, since an earlier execution may have been forgotten by now.
        case expired
    }

    package init(span: UInt64, flaw: RequestFlaw = RequestFlaw()) {
        self.span = span
        self.flaw = flaw
    }

    /// - Parameter first: The outcome that is remembered under the proposal's ID, if any.
    /// - Parameter basis: The proposal's basis index; 0 sets no bound.
    /// - Parameter index: The index of the entry that is being applied.
    @inlinable
    package func verdict<Outcome>(on first: Outcome?, basis: UInt64, at index: UInt64) -> Verdict<Outcome> {
        if let first, !flaw.isPlanted(.repeatExecutedAgain) { return .repeated(first) }
        guard basis > 0, !flaw.isPlanted(.ageNotChecked) else { return .fresh }
        return basis < index && index - basis <= span ? .fresh : .expired
    }

    /// Returns the log index up to which outcomes are forgotten once the entry at `index` has been executed; 0 for
    /// none.
    package func forgottenThrough(at index: UInt64) -> UInt64 {
        let span = flaw.isPlanted(.forgottenTooEarly) ? span / 2 : span
        return index > span ? index - span : 0
    }
}
