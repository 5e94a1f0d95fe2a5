import MemoryLog
import Requests
import Synchronization

@testable import State

/// Wraps the real log so that a test can intercept proposals and read barriers.
final class InterposedLog: ReplicatedLog {
    typealias Completion = @Sendable (Result<Outcome, ProposalFailure>) -> Void

    private let inner: MemoryLog
    private let before: @Sendable (Mutation, MemoryLog, @escaping @Sendable () -> Void) -> ProposalFailure?
    /// Whether read barriers are answered later, from another thread.
    let delaysBarriers = Atomic<Bool>(false)
    let barrierFailure = Mutex<ProposalFailure?>(nil)
    let barrierCount = Atomic<Int>(0)
    let staleness = Mutex<UInt64?>(nil)
    var stalenessMilliseconds: UInt64? { staleness.withLock { $0 } }

    /// - Parameter before: Called for each proposal. It either calls the closure, now or later, to let the proposal
    ///   proceed, or returns a failure to refuse it.
    init(
        _ inner: MemoryLog,
        before: @escaping @Sendable (Mutation, MemoryLog, @escaping @Sendable () -> Void) -> ProposalFailure? = {
            _, _, proceed in
            proceed()
            return nil
        }
    ) {
        self.inner = inner
        self.before = before
    }

    func propose(_ mutation: Mutation, completion: @escaping Completion) {
        let inner = inner
        if let failure = before(mutation, inner, { inner.propose(mutation, completion: completion) }) {
            completion(.failure(failure))
        }
    }

    func readBarrier(completion: @escaping @Sendable (Result<Void, ProposalFailure>) -> Void) {
        barrierCount.add(1, ordering: .relaxed)
        let result: Result<Void, ProposalFailure> = barrierFailure.withLock { $0 }.map { .failure($0) } ?? .success(())
        if delaysBarriers.load(ordering: .relaxed) {
            Task.detached { completion(result) }
        } else {
            completion(result)
        }
    }

    var isReadableNow: Bool { barrierFailure.withLock { $0 == nil } && !delaysBarriers.load(ordering: .relaxed) }
}

/// Gives a test access to a log that it creates inside a closure.
final class LogHolder: Sendable {
    let log = Mutex<InterposedLog?>(nil)

    func keep(_ log: InterposedLog) -> InterposedLog {
        self.log.withLock { $0 = log }
        return log
    }
}
