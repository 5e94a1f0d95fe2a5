internal import Synchronization

/// When a request reached this node, which limits how late its writes may be proposed. Thread-safe.
///
/// A client that gets no answer retries elsewhere and moves on, so a late write could undo a newer one.
package final class RequestArrival: Sendable {
    /// The request that the current task handles; see ``handle(_:)``.
    @TaskLocal package static var current: RequestArrival?

    private let time: UInt64
    private let stalls: StallDetector
    private let preparationNanoseconds: UInt64
    private let isMultiStep: Bool
    private let isWritten = Atomic(false)
    private let isAnswered = Atomic(false)

    /// - Parameters:
    ///   - time: The earliest time at which the whole request may have arrived, by the clock of `stalls`.
    ///   - preparationSeconds: How long the request may work before the timeout of its first write starts.
    ///   - isMultiStep: Whether each write after the first successful one gets a timeout of its own.
    package init(at time: UInt64, stalls: StallDetector, preparationSeconds: Int = 0, isMultiStep: Bool = false) {
        self.time = time
        self.stalls = stalls
        preparationNanoseconds = UInt64(UInt32(clamping: preparationSeconds)) * 1_000_000_000
        self.isMultiStep = isMultiStep
    }

    /// Whether the request has waited through a stall. If so, it must not write.
    package var hasStalled: Bool { !isAnswered.load(ordering: .relaxed) && stalls.hasStalled(since: time) }

    /// When the timeout of the next write starts; nil if it starts with the proposal.
    package var timeoutStart: UInt64? {
        if isAnswered.load(ordering: .relaxed) || isMultiStep && hasWritten { return nil }
        return preparationNanoseconds == 0 ? time : min(time + preparationNanoseconds, stalls.now())
    }

    package var hasWritten: Bool { isWritten.load(ordering: .relaxed) }

    package func recordSuccessfulWrite() { isWritten.store(true, ordering: .relaxed) }

    /// Runs a request's handler with ``current`` set. Background tasks that it starts inherit the value, which stops
    /// limiting them when the handler returns.
    package func handle<Response>(_ handler: () async throws -> Response) async rethrows -> Response {
        defer { isAnswered.store(true, ordering: .relaxed) }
        return try await Self.$current.withValue(self) { try await handler() }
    }
}
