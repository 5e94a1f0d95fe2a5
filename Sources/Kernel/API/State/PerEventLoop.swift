internal import NIOCore
internal import Threads

/// A value that each event loop creates on first use, and then finds without taking a shared lock.
struct PerEventLoop<Value>: Sendable {
    private let values = PerThread<[NIOLoopBound<Value>]>([])

    /// Must be called on `eventLoop`.
    func value(of eventLoop: any EventLoop, orMake make: () -> Value) -> Value {
        if let existing = values.withLocal({ $0.first { $0.eventLoop === eventLoop } }) { return existing.value }
        let new = NIOLoopBound(make(), eventLoop: eventLoop)
        values.withLocal { $0.append(new) }
        return new.value
    }
}
