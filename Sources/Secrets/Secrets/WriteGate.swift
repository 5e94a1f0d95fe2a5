internal import AuditTrail
internal import NIOCore
internal import Requests
internal import SecretStore
internal import Synchronization

/// A mutation, and who waits for its outcome.
struct OpenWrite: Sendable {
    let mutation: Mutation
    /// The record of its call.
    let audit: OpenRecord?
    let promise: EventLoopPromise<Outcome>

    @Sendable func conclude(_ result: Result<Outcome, ProposalFailure>) {
        switch result {
        case .success(let outcome):
            audit?.add { $0.add(outcome, of: mutation.command) }
            promise.succeed(outcome)
        case .failure(let failure): promise.fail(SecretsFailure.log(failure))
        }
    }
}

/// The writes of one event loop on their way to the log. Those that came in the same turn of the loop go together, and come back together.
///
/// So they share what costs most: each wake-up of a thread, each message, and each sync of the log and of the audit trail. A write that comes alone
/// waits for nothing.
///
/// Belongs to its event loop.
final class WriteGate {
    /// So many go without waiting for the end of the turn: the log works on them while the loop reads the next.
    private static let countMax = 32

    private let log: any ReplicatedLog
    private let eventLoop: any EventLoop
    private var gathering: [OpenWrite] = []

    init(log: any ReplicatedLog, eventLoop: any EventLoop) {
        self.log = log
        self.eventLoop = eventLoop
    }

    func pass(_ write: OpenWrite) {
        if gathering.isEmpty { eventLoop.assumeIsolated().execute { self.send() } }
        gathering.append(write)
        if gathering.count >= Self.countMax { send() }
    }

    private func send() {
        guard !gathering.isEmpty else { return }
        let writes = exchange(&gathering, with: [])
        let results = Results(count: writes.count)
        log.propose(together: writes.map(\.mutation)) { [eventLoop] place, result in
            guard let all = results.add(result, at: place) else { return }
            eventLoop.execute {
                for (place, result) in all { writes[place].conclude(result) }
            }
        }
    }
}

@available(*, unavailable)
extension WriteGate: Sendable {}

/// Of writes that went together. Safe from any thread.
private final class Results: Sendable {
    typealias Known = [(place: Int, result: Result<Outcome, ProposalFailure>)]

    private let count: Int
    private let known = Mutex(Known())

    init(count: Int) { self.count = count }

    /// - Returns: All of them, with the last.
    func add(_ result: Result<Outcome, ProposalFailure>, at place: Int) -> Known? {
        known.withLock { known in
            known.reserveCapacity(count)
            known.append((place, result))
            return known.count == count ? known : nil
        }
    }
}
