internal import Raft
internal import Requests
internal import State
internal import Synchronization
internal import Telemetry

/// Tracks the pending proposals of this node's clients across threads. Clients add proposals, the driver fetches their
/// commands, and the apply thread completes them.
///
/// Thread-safe. Completion handlers are called outside the lock.
final class ProposalTracker: Sendable {
    typealias Completion = @Sendable (Result<Outcome, ProposalFailure>) -> Void

    private struct Client: Sendable {
        let completion: Completion
        let proposedAt = MonotonicClock.nanoseconds
    }

    private let proposals: Mutex<OpenProposals<Client>>
    /// The latency from proposal to outcome.
    let commitLatency = LatencyHistogram()

    /// - Parameters:
    ///   - countMax: The maximum number of pending proposals.
    ///   - byteCountMax: Their maximum total size in bytes.
    init(countMax: Int, byteCountMax: Int) {
        proposals = Mutex(OpenProposals(countMax: countMax, byteCountMax: byteCountMax))
    }

    /// The number of pending proposals.
    var count: Int { proposals.withLock { $0.count } }

    /// - Returns: False if a limit is reached. In that case the proposal is not added.
    func add(_ id: ProposalID, _ command: Raft.Command, completion: @escaping Completion) -> Bool {
        let client = Client(completion: completion)
        return proposals.withLock { $0.open(id, command, for: client) }
    }

    func command(of id: ProposalID) -> Raft.Command? { proposals.withLock { $0.command(of: id) } }
    func contains(where predicate: @Sendable (Raft.Command) -> Bool) -> Bool {
        proposals.withLock { $0.contains(where: predicate) }
    }
    func markMayBeInLog(_ id: ProposalID) { proposals.withLock { $0.markMayBeInLog(id) } }

    func complete(_ id: ProposalID, _ outcome: Outcome) {
        guard let client = proposals.withLock({ $0.removeApplied(id) }) else { return }
        commitLatency.record(since: client.proposedAt)
        client.completion(.success(outcome))
    }

    func fail(_ id: ProposalID, _ refusal: ProposalFailure, isInFlight: Bool = false) {
        guard let (client, failure) = proposals.withLock({ $0.giveUp(id, refusal, isInFlight: isInFlight) }) else {
            return
        }
        client.completion(.failure(failure))
    }

    func failAll(_ refusal: ProposalFailure, inFlight: Set<ProposalID>) {
        for (client, failure) in proposals.withLock({ $0.giveUpAll(refusal, inFlight: inFlight) }) {
            client.completion(.failure(failure))
        }
    }
}
