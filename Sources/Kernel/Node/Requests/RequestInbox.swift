internal import Raft
internal import Requests
internal import Synchronization

/// Passes new reads and writes from client threads to the thread that drives the Raft core.
///
/// Thread-safe.
final class RequestInbox: Sendable {
    typealias ReadCompletion = @Sendable (Result<Void, ProposalFailure>) -> Void

    private let requests: Mutex<NewRequests<ReadCompletion>>

    init(readCountMax: Int) { requests = Mutex(NewRequests(readCountMax: readCountMax)) }

    func add(_ proposals: [TimedProposal]) -> [NewRequests<ReadCompletion>.AddResult] {
        requests.withLock { requests in proposals.map { requests.add($0.id, deadline: $0.deadline) } }
    }

    func add(_ read: ClientRead<ReadCompletion>) -> NewRequests<ReadCompletion>.AddResult {
        requests.withLock { $0.add(read) }
    }
    func take() -> NewRequests<ReadCompletion>.Batch { requests.withLock { $0.take() } }
    func close() { requests.withLock { $0.close() } }
}
