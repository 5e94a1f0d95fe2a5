import LMDB
import Logging
import Requests
import SeededRandom

@testable import State

/// Stands in for a cluster's Raft: orders proposals, and applies each after a delay.
///
/// Unchecked, because only the scheduler's thread touches it.
final class SimulatedLog: ReplicatedLog, @unchecked Sendable {
    typealias Completion = @Sendable (Result<Outcome, ProposalFailure>) -> Void

    let store: StateStore
    /// Only publishes the applied indexes. Its own thread gets no work.
    let applier: Applier
    /// All entries, including those that a restored cluster has from its original.
    private(set) var entries: [Mutation]
    private(set) var isClosed = false
    var didApply: (Mutation, Outcome) -> Void = { _, _ in }

    private let scheduler: Scheduler
    private var term = 0
    private var uncommitted: [(mutation: Mutation, completion: Completion)] = []

    init(store: StateStore, entries: [Mutation], scheduler: Scheduler, logger: Logger) {
        self.store = store
        self.entries = entries
        self.scheduler = scheduler
        applier = Applier(stateMachine: store, appliedIndex: UInt64(entries.count), logger: logger) {
            preconditionFailure($0)
        }
    }

    var isReadableNow: Bool { !isClosed }

    func readBarrier(completion: @escaping @Sendable (Result<Void, ProposalFailure>) -> Void) {
        completion(isClosed ? .failure(.stopping) : .success(()))
    }

    func propose(_ mutation: Mutation, completion: @escaping Completion) {
        guard !isClosed else { return completion(.failure(.stopping)) }
        uncommitted.append((mutation, completion))
        scheduler.after(scheduler.draw(1...20)) { [self, term] in
            guard term == self.term else { return }
            let (mutation, completion) = uncommitted.removeFirst()
            completion(.success(commit(mutation)))
        }
    }

    /// Applies a mutation without a delay.
    @discardableResult
    func commit(_ proposal: Mutation) -> Outcome {
        let index = UInt64(entries.count + 1)
        do {
            var mutation = try Mutation(decoding: proposal.encode().span.bytes)
            mutation.keyTerm = proposal.keyTerm
            // Session numbers and history IDs come from this ID.
            mutation.id = ProposalID(high: index, low: scheduler.random.next())
            let outcome = try store.environment.write { try store.apply(mutation, at: index, in: &$0) }
            entries.append(mutation)
            applier.didApply(index, (mutation, mutation.command.value.effects(in: store.schema)))
            applier.didCommit()
            didApply(mutation, outcome)
            return outcome
        } catch {
            preconditionFailure("entry \(index) would stop every node: \(error); \(scheduler.trace[0])")
        }
    }

    /// Ends a leadership. The next leader commits a prefix of the open proposals, and no proposer learns which.
    func endTerm() {
        term += 1
        let proposals = exchange(&uncommitted, with: [])
        for (mutation, _) in proposals.prefix(Int(scheduler.draw(0...Int64(proposals.count)))) { commit(mutation) }
        for (_, completion) in proposals { completion(.failure(.outcomeUnknown)) }
    }

    func close() {
        endTerm()
        isClosed = true
        didApply = { _, _ in }
        applier.close()
    }

    /// A view of the log that refuses proposals once the present term has ended.
    var leadership: any ReplicatedLog { Leadership(log: self, term: term) }

    private struct Leadership: ReplicatedLog {
        let log: SimulatedLog
        let term: Int

        var isReadableNow: Bool { log.term == term }

        func propose(_ mutation: Mutation, completion: @escaping Completion) {
            guard log.term == term else { return completion(.failure(.unavailable)) }
            log.propose(mutation, completion: completion)
        }

        func readBarrier(completion: @escaping @Sendable (Result<Void, ProposalFailure>) -> Void) {
            log.readBarrier(completion: completion)
        }
    }
}
