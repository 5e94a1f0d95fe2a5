internal import Access
internal import NIOCore
package import State
internal import Synchronization

/// Serializes, per account and on this node, the write calls of services that use ``Service/WriteMode/serialized``.
///
/// Such a change is applied only if the account is still as its proposer saw it (``ChangeIdentities``), so of several
/// concurrent proposals all but one are rejected. With this queue, a call is authorized and evaluated only when its
/// turn comes, and takes one log entry.
///
/// Changes through different nodes still conflict. The loser then backs off for a random time, and the winner does the
/// same after a burst, so that the nodes alternate. All this is only an optimization: `apply` alone decides what is
/// written. Thread-safe.
package final class ChangeQueue: Sendable {
    /// How long a call may wait for its turn. Matches the timeout of a write to the log.
    private static let queueTimeout = TimeAmount.seconds(15)
    /// After this many consecutive changes a node backs off, if another node's change has lost a conflict meanwhile.
    private static let burstCountMax = 8
    /// The upper bounds of the random backoff: in log round trips, and in absolute time.
    private static let backoffRoundTripsMax: Int64 = 12
    private static let backoffMax = TimeAmount.milliseconds(500)

    /// The queue of one account.
    private struct Queue {
        var isBusy = false
        /// Callers are served round-robin, so that a flood from one caller does not delay the call that revokes its
        /// key.
        var waiting: [(caller: String, turns: ArraySlice<EventLoopPromise<Void>>)] = []
        /// No turn begins before this time.
        var resumeAt = NIODeadline.distantPast
        /// How long the last change took to go through the log.
        var roundTrip = TimeAmount.zero
        var burstCount = 0
        /// The conflict counts that this node has already backed off for.
        var handledConflicts = AccountJournal.Conflicts()

        var randomBackoff: TimeAmount {
            min(
                .nanoseconds(Int64.random(in: 0...roundTrip.nanoseconds * ChangeQueue.backoffRoundTripsMax)),
                ChangeQueue.backoffMax)
        }

        mutating func takeNext() -> EventLoopPromise<Void>? {
            guard !waiting.isEmpty else { return nil }
            var next = waiting.removeFirst()
            let turn = next.turns.popFirst()
            if !next.turns.isEmpty { waiting.append(next) }
            return turn
        }
    }

    private let journal: AccountJournal
    private let queues = Mutex<[AccountID: Queue]>([:])

    init(journal: AccountJournal) { self.journal = journal }

    /// Runs `body` once no other change from the same account is in progress on this node.
    func inTurn<Value: Sendable>(
        _ call: Call, _ body: @escaping @Sendable (Call) throws(APIError) -> Reply<Value>
    ) throws(APIError) -> Reply<Value> {
        let deadline = NIODeadline.now() + Self.queueTimeout
        // Calls pass the read barrier before they queue, so that they can share one barrier.
        return try call.whenCurrent().flatMap { call throws(APIError) in
            try self.beginTurn(call).flatMap { _ throws(APIError) in
                try Reply<Value>.result { () throws(APIError) in
                    guard NIODeadline.now() < deadline else { throw .queuedTooLong }
                    return try body(call)
                }.map { result throws(APIError) in
                    self.endTurn(in: call.account)
                    return try result.get()
                }
            }
        }
    }

    /// Proposes a change during the call's turn. After a conflict, the outcome is delayed until it is time to retry.
    package func propose(_ command: Command, in owner: AccountID? = nil, _ call: Call) -> Reply<Outcome> {
        let start = NIODeadline.now()
        return call.state.propose(command, in: owner).flatMap { (outcome: Outcome) throws(Never) -> Reply<Outcome> in
            let conflicts = self.journal.conflicts(in: call.account)
            let backoff = self.update(call.account) { queue -> TimeAmount? in
                queue.roundTrip = NIODeadline.now() - start
                guard outcome == .failed(.accessChanged) else {
                    queue.burstCount += 1
                    return nil
                }
                queue.burstCount = 0
                queue.handledConflicts = conflicts
                return queue.randomBackoff
            }
            guard let backoff else { return .now(outcome) }
            return .later(call.eventLoop.scheduleTask(in: backoff) { outcome }.futureResult)
        }
    }

    private func beginTurn(_ call: Call) -> Reply<Void> {
        let caller = call.principal.arn
        let eventLoop = call.eventLoop
        return update(call.account) { queue -> Reply<Void> in
            guard queue.isBusy else {
                queue.isBusy = true
                return queue.resumeAt <= .now()
                    ? .now(()) : .later(eventLoop.scheduleTask(deadline: queue.resumeAt) {}.futureResult)
            }
            let turn = eventLoop.makePromise(of: Void.self)
            if let index = queue.waiting.firstIndex(where: { $0.caller == caller }) {
                queue.waiting[index].turns.append(turn)
            } else {
                queue.waiting.append((caller, [turn]))
            }
            return .later(turn.futureResult)
        }
    }

    private func endTurn(in account: AccountID) {
        let conflicts = journal.conflicts(in: account)
        let (next, resumeAt) = update(account) { queue -> (EventLoopPromise<Void>?, NIODeadline) in
            var backoff = TimeAmount.zero
            // An optimistic write that lost to a change is retried immediately. Without a pause it would lose to the
            // next change too.
            if conflicts.resourceWriteCount != queue.handledConflicts.resourceWriteCount {
                backoff = min(queue.roundTrip * 2, Self.backoffMax)
            }
            queue.handledConflicts.resourceWriteCount = conflicts.resourceWriteCount
            if queue.burstCount >= Self.burstCountMax {
                if conflicts.accountChangeCount != queue.handledConflicts.accountChangeCount {
                    backoff = max(backoff, queue.randomBackoff)
                }
                queue.burstCount = 0
                queue.handledConflicts = conflicts
            }
            queue.resumeAt = .now() + backoff
            let next = queue.takeNext()
            queue.isBusy = next != nil
            return (next, queue.resumeAt)
        }
        // Always schedule, even without a pause. Otherwise calls that are refused immediately would nest on the stack.
        next?.futureResult.eventLoop.scheduleTask(deadline: resumeAt) {}.futureResult.cascade(to: next)
    }

    private func update<Value: Sendable>(_ account: AccountID, _ change: (inout Queue) -> Value) -> Value {
        queues.withLock { change(&$0[account, default: Queue()]) }
    }
}

extension Services {
    /// Authorizes and runs a call, through the ``ChangeQueue`` if its service serializes writes.
    func schedule(_ task: PreparedCall, _ call: Call) throws(APIError) -> Reply<ByteBuffer> {
        if let preparation = task.preparation {
            return try authorizer.prepare(task, call, with: preparation).flatMap { task throws(APIError) in
                try self.schedule(task, call)
            }
        }
        let endpoint = call.endpoint
        guard !endpoint.operation.isReadOnly, endpoint.service.writeMode == .serialized else {
            return try authorizer.run(task, call)
        }
        return try changeQueue.inTurn(call) { [authorizer] call throws(APIError) in try authorizer.run(task, call) }
    }
}

extension APIError {
    fileprivate static let queuedTooLong = APIError(
        .serviceUnavailable, "Earlier changes of this account are taking too long. Try again.")
}
