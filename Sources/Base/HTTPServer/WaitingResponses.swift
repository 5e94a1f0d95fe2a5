internal import NIOCore

/// The responses of one event loop that wait for a shared future, such as a read barrier or a sync of the audit trail.
/// Consecutive ones with the same future share one callback, which saves each of them two allocations.
///
/// Confined to its event loop.
final class WaitingResponses {
    private final class Group {
        /// Retained, so that no later future can have the same address.
        let future: AnyObject
        var waiters: [(handler: HTTPConnectionHandler, slotNumber: UInt64, response: PendingResponse)] = []

        init(_ future: AnyObject) {
            self.future = future
            waiters.reserveCapacity(16)
        }
    }

    /// The newest group, until it resumes.
    private var openGroup: Group?

    /// Resumes `response` once `future` has completed, which may be immediately.
    func add<Value>(
        _ response: PendingResponse, of handler: HTTPConnectionHandler, slotNumber: UInt64,
        until future: EventLoopFuture<Value>
    ) {
        if let openGroup, openGroup.future === future {
            return openGroup.waiters.append((handler, slotNumber, response))
        }
        let group = Group(future)
        group.waiters.append((handler, slotNumber, response))
        openGroup = group
        future.assumeIsolated().whenComplete { result in
            if self.openGroup === group { self.openGroup = nil }
            let isDone = (try? result.get()) as? Bool ?? false
            let failure = result.map { _ in () }.failure
            for (handler, slotNumber, response) in group.waiters {
                switch response {
                case .after(_, let make): handler.deliver(.now(make(isDone)), to: slotNumber)
                case .resumeAfter(_, let next):
                    handler.arrivals?.heartbeat()
                    handler.deliver(next(failure), to: slotNumber)
                case .now, .later: handler.deliver(response, to: slotNumber)
                }
            }
        }
    }
}
