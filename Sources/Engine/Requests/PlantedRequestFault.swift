/// Deliberate bugs in this module's logic, to prove that its tests and the simulator detect them (`spec/raft.md`
/// §3.4).
///
/// Each is injected at the one place that enforces the rule, as `if faultInjector.isPlanted(.theFault)`.
package enum PlantedRequestFault: String, CaseIterable, Sendable {
    // Deduplication in the state machine
    /// A proposal that was executed is executed again.
    case repeatExecutedAgain
    /// An execution is forgotten while retries of it may still arrive.
    case forgottenTooEarly
    /// A retry that arrives after its first execution was forgotten is executed.
    case ageNotChecked

    // Responses to clients
    /// An answered proposal is answered again when another copy of it is applied.
    case answeredTwice
    /// An attempt that may have been accepted counts as refused.
    case unknownCalledUndone
    /// An attempt that is committed and not applied yet counts as refused.
    case committedCalledUndone
    /// An attempt without a result counts as refused when the proposal times out.
    case inFlightCalledUndone
    /// An attempt without a result counts as refused when the node stops.
    case inFlightForgottenAtStop

    // Attempts
    /// A refused proposal is not retried.
    case parkedProposalForgotten
    /// A proposal whose entry arrived in a snapshot is not retried for its outcome.
    case committedProposalForgotten
    /// Proposals that do not fit in a batch are lost.
    case restOfBatchForgotten
    /// Lost batches block all later ones.
    case lostBatchesNotReleased
    /// A proposal keeps waiting after its deadline.
    case deadlineIgnored
    /// An attempt does not carry its deadline to the leader.
    case attemptWithoutDeadline

    // Reads
    /// A read is served before its read index is applied.
    case readBeforeApplied
    /// A read that the core could not confirm is served.
    case failedReadServed
    /// A failed read is not retried.
    case parkedReadForgotten
    /// The state counts as fresh once the leader has answered, before the read index is applied.
    case freshBeforeApplied

    // Request intake
    /// The driver is woken only for the first batch.
    case wokenOnce
}

/// Holds the injected fault, if any. Only builds that define `CONCLAVE_MUTANTS` can have one; in other builds this type
/// costs no space or time.
package struct RequestFaultInjector: Hashable, Sendable {
    #if CONCLAVE_MUTANTS
        private let fault: PlantedRequestFault?

        package init(_ fault: PlantedRequestFault? = nil) { self.fault = fault }
        @usableFromInline func isPlanted(_ fault: PlantedRequestFault) -> Bool { self.fault == fault }
    #else
        package init() {}
        @inlinable @inline(__always) func isPlanted(_ fault: PlantedRequestFault) -> Bool { false }
    #endif
}
