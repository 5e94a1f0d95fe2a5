internal import HTTPServer
package import NIOCore
package import State

extension Call {
    /// Runs a query on this node's state now, and again after state changes, until it returns a value. It may
    /// see a change up to four seconds late, unless the command is ``CommandEffects/CommitMode/polled``.
    ///
    /// - Parameter cancelsOnDisconnect: Whether to stop waiting when the client disconnects.
    /// - Returns: The query's value, or nil if the deadline passes or the client disconnects.
    package func wait<Value: Sendable>(
        until deadline: NIODeadline, cancelsOnDisconnect: Bool = true,
        for query: @escaping @Sendable (StateStore) throws -> Value?
    ) throws(APIError) -> Reply<Value?> {
        let eventLoop = eventLoop
        let state = services.state
        let client = cancelsOnDisconnect ? client : nil
        let promise = eventLoop.makePromise(of: Value?.self)
        eventLoop.execute { Waiter(for: query, of: state, promise).start(until: deadline, orDisconnectOf: client) }
        return .later(promise.futureResult)
    }
}

/// The state of one ``Call/wait(until:cancelsOnDisconnect:for:)``. Sendable because it is only used on its promise's
/// event loop.
private final class Waiter<Value: Sendable>: @unchecked Sendable {
    /// The minimum time between two queries. Without it, under a stream of writes every commit would rerun the query of
    /// every waiting call.
    private static var queryIntervalMin: TimeAmount { .milliseconds(50) }

    private let query: @Sendable (StateStore) throws -> Value?
    private let state: ReplicatedState
    private let eventLoop: any EventLoop
    /// Nil once the wait has ended.
    private var promise: EventLoopPromise<Value?>?
    private var timeout: Scheduled<Void>?
    private var intervalTimer: Scheduled<Void>?
    private var clientWatch: DisconnectNotifier.Registration?
    private var commitWatch: Applier.Watch?

    init(
        for query: @escaping @Sendable (StateStore) throws -> Value?, of state: ReplicatedState,
        _ promise: EventLoopPromise<Value?>
    ) {
        self.query = query
        self.state = state
        self.promise = promise
        eventLoop = promise.futureResult.eventLoop
    }

    func start(until deadline: NIODeadline, orDisconnectOf client: DisconnectNotifier?) {
        timeout = eventLoop.scheduleTask(deadline: deadline) { self.runQuery(isLast: true) }
        // An event loop that shuts down fails its scheduled tasks.
        timeout?.futureResult.whenFailure { _ in self.complete(.success(nil)) }
        clientWatch = client?.onDisconnect { self.eventLoop.execute { self.complete(.success(nil)) } }
        runQuery(isLast: false)
    }

    private func runQuery(isLast: Bool) {
        guard promise != nil else { return }
        // Read the index before the query, so that a commit during the query or the following pause fires the watch
        // immediately.
        let queriedIndex = state.applier.visibleIndex
        let result = Result { try query(state.store) }
        guard case .success(nil) = result, !isLast else { return complete(result) }
        intervalTimer = eventLoop.scheduleTask(in: Self.queryIntervalMin) { self.waitForCommit(beyond: queriedIndex) }
    }

    private func waitForCommit(beyond queriedIndex: UInt64) {
        guard promise != nil else { return }
        commitWatch = state.applier.watch(beyond: queriedIndex) {
            self.eventLoop.execute { self.runQuery(isLast: false) }
        }
    }

    private func complete(_ result: Result<Value?, any Error>) {
        guard let promise = exchange(&promise, with: nil) else { return }
        timeout?.cancel()
        intervalTimer?.cancel()
        clientWatch?.cancel()
        if let commitWatch { state.applier.cancel(commitWatch) }
        timeout = nil
        intervalTimer = nil
        clientWatch = nil
        commitWatch = nil
        promise.completeWith(result)
    }
}
