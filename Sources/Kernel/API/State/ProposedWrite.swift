internal import AuditRecords
public import HTTPServer
package import NIOCore
internal import Requests
internal import State
internal import Synchronization
internal import Telemetry

/// A mutation on its way through the log, and the one completion that waits for its outcome. It is `public` because
/// ``Reply`` is.
///
/// Thread-safe.
public final class ProposedWrite: ResponseEvent, Sendable {
    let mutation: Mutation
    /// The requester's event loop, on which the completion runs.
    package let eventLoop: any EventLoop
    /// The audit record of the call that made this write.
    private let audit: AuditRecordBuilder?
    private let arrival: RequestArrival?
    private let state = Mutex(Progress())

    private struct Progress {
        var result: Result<Outcome, ProposalFailure>?
        var completion: (@Sendable () -> Void)?
        var isAwaited = false
    }

    init(
        _ mutation: consuming Mutation, audit: AuditRecordBuilder?, arrival: RequestArrival?,
        on eventLoop: any EventLoop
    ) {
        self.mutation = mutation
        self.audit = audit
        self.arrival = arrival
        self.eventLoop = eventLoop
    }

    /// The write's outcome, as a reply to which the requester adds its further steps.
    var reply: Reply<Outcome> {
        .afterWrite(self) { [self] in
            switch state.withLock({ $0.result }) {
            case .success(let outcome)?: return .now(outcome)
            case .failure(let failure)?: throw StateFailure.log(failure)
            case nil: preconditionFailure("a reply resumes only after its write has completed")
            }
        }
    }

    /// Sets the completion, which runs once the write has an outcome or has failed.
    public func whenComplete(_ completion: @escaping @Sendable () -> Void) {
        let isComplete = state.withLock { state in
            precondition(!state.isAwaited, "a write is awaited only once")
            state.isAwaited = true
            if state.result != nil { return true }
            state.completion = completion
            return false
        }
        if isComplete { runOnEventLoop(completion) }
    }

    /// Adds the outcome to the audit record, and runs the completion.
    @Sendable func complete(_ result: Result<Outcome, ProposalFailure>) {
        if case .success(let outcome) = result { record(outcome) }
        let completion = state.withLock { state in
            state.result = result
            return state.completion.take()
        }
        if let completion { runOnEventLoop(completion) }
    }

    private func record(_ outcome: Outcome) {
        if case .failed = outcome {
            audit?.add { $0.add(outcome, of: mutation.command) }
        } else {
            audit?.addChange(loggedRecord: mutation.origin?.loggedRecord) { $0.add(outcome, of: mutation.command) }
            arrival?.recordSuccessfulWrite()
        }
    }

    private func runOnEventLoop(_ completion: @escaping @Sendable () -> Void) {
        if eventLoop.inEventLoop { completion() } else { eventLoop.execute(completion) }
    }
}
