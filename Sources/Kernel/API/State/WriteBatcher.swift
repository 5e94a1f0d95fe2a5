internal import NIOCore
internal import Requests
internal import State
internal import Synchronization

/// Batches one event loop's writes to the log. Writes that arrive in the same loop iteration are proposed together, and
/// complete together.
///
/// They share the expensive steps: thread wake-ups, messages, and syncs of the log and the audit trail. A lone write is
/// not delayed, and a write that the log refuses fails immediately.
///
/// Confined to its event loop.
final class WriteBatcher {
    /// A batch of this size is sent before the iteration ends, so that the log works on it while the loop reads further
    /// requests.
    private static let countMax = 32

    private let log: any ReplicatedLog
    private let eventLoop: any EventLoop
    private var batch: [ProposedWrite] = []

    init(log: any ReplicatedLog, eventLoop: any EventLoop) {
        self.log = log
        self.eventLoop = eventLoop
    }

    func enqueue(_ write: ProposedWrite) {
        if batch.isEmpty { eventLoop.assumeIsolated().execute { self.send() } }
        batch.append(write)
        if batch.count >= Self.countMax { send() }
    }

    private func send() {
        guard !batch.isEmpty else { return }
        let writes = exchange(&batch, with: [])
        let outcomes = BatchOutcomes(expectedCount: writes.count)
        log.propose(together: writes.map(\.mutation)) { [eventLoop] index, result in
            if case .failure = result { writes[index].complete(result) }
            guard let batchResults = outcomes.add(try? result.get(), at: index) else { return }
            eventLoop.execute {
                for (index, outcome) in batchResults { writes[index].complete(.success(outcome)) }
            }
        }
    }
}

@available(*, unavailable)
extension WriteBatcher: Sendable {}

/// Collects the outcomes of one batch of writes. Thread-safe.
private final class BatchOutcomes: Sendable {
    typealias Results = [(index: Int, outcome: Outcome)]

    private let state: Mutex<(pendingCount: Int, results: Results)>

    init(expectedCount count: Int) {
        var results = Results()
        results.reserveCapacity(count)
        state = Mutex((count, results))
    }

    /// - Parameter outcome: Nil if the write failed.
    /// - Returns: All outcomes once the last arrives; otherwise nil.
    func add(_ outcome: Outcome?, at index: Int) -> Results? {
        state.withLock { state in
            if let outcome { state.results.append((index, outcome)) }
            state.pendingCount -= 1
            return state.pendingCount == 0 ? state.results : nil
        }
    }
}
