internal import NIOCore
package import State

/// Linearizable reads.
extension AccountView {
    /// Returns this view once the node has applied everything acknowledged before this call. Further reads through the
    /// returned view skip the barrier.
    package func afterReadBarrier() -> Reply<AccountView> {
        if isCurrent { return .now(self) }
        return .later(replicatedState.readBarrier(on: eventLoop).map { markedCurrent })
    }

    private var markedCurrent: AccountView {
        var view = self
        view.isCurrent = true
        return view
    }

    /// Runs the query `body` once it can see everything acknowledged before this call, for one resource or for all.
    ///
    /// Usually it runs immediately on this event loop, because the log is current and no pending write touches the
    /// resource.
    ///
    /// - Parameter resource: The resource that `body` reads; `nil` if it reads many.
    package func read<Value: Sendable>(
        _ resource: ResourceKey?, _ body: @escaping @Sendable (StateStore) throws -> Value
    ) throws(StateFailure) -> Reply<Value> {
        let cluster = replicatedState
        return try afterReadBarrier().flatMap { _ throws(StateFailure) in
            try waitUntilVisible(resource).map { _ throws(StateFailure) in try cluster.query(body) }
        }
    }

    private func waitUntilVisible(_ resource: ResourceKey?) -> Reply<Void> {
        let isVisible =
            resource.map { replicatedState.applier.isVisible($0) } ?? replicatedState.applier.isEverythingVisible
        if isVisible { return .now(()) }
        let promise = eventLoop.makePromise(of: Void.self)
        replicatedState.applier.whenVisibleOrStalled(resource) { isVisible in
            isVisible ? promise.succeed() : promise.fail(StateFailure.storageFull)
        }
        return .later(promise.futureResult)
    }
}
