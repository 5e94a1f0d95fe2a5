internal import NIOCore

/// The responses of one event loop that wait for a shared future, such as a read barrier or a sync of the audit trail.
/// Consecutive ones with the same future share one callback, which saves each of them two allocations.
///
/// Confined to its event loop.
final class WaitingResponses {
    /// A struct, since the runtime copies and destroys an array's tuples with slower, generic code.
    private struct Waiter {
        let handler: HTTPConnectionHandler
        let slotNumber: UInt64
        let response: PendingResponse

        func resume(isDone: Bool, failure: (any Error)?) {
            switch response {
            case .after(_, let make): handler.deliver(.now(make(isDone)), to: slotNumber)
            case .resumeAfter(_, let next):
                handler.arrivals?.heartbeat()
                handler.deliver(next(failure), to: slotNumber)
            case .now, .later, .resumeAfterEvent: handler.deliver(response, to: slotNumber)
            }
        }
    }

    private final class Group {
        /// Retained, so that no later future can have the same address.
        let future: AnyObject
        var waiters: [Waiter] = []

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
        let waiter = Waiter(handler: handler, slotNumber: slotNumber, response: response)
        if let openGroup, openGroup.future === future { return openGroup.waiters.append(waiter) }
        let group = Group(future)
        group.waiters.append(waiter)
        openGroup = group
        future.assumeIsolated().whenComplete { result in
            if self.openGroup === group { self.openGroup = nil }
            let isDone = (try? result.get()) as? Bool ?? false
            let failure = result.map { _ in () }.failure
            for waiter in group.waiters { waiter.resume(isDone: isDone, failure: failure) }
        }
    }
}
