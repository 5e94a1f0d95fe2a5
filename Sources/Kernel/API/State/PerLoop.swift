internal import NIOCore
internal import Threads

/// A value that each event loop makes for itself at its first use, and finds again without a shared lock.
struct PerLoop<Value>: Sendable {
    private let values = PerThread<[NIOLoopBound<Value>]>([])

    /// On that event loop.
    func value(of eventLoop: any EventLoop, orMake make: () -> Value) -> Value {
        if let known = values.withOwn({ $0.first { $0.eventLoop === eventLoop } }) { return known.value }
        let new = NIOLoopBound(make(), eventLoop: eventLoop)
        values.withOwn { $0.append(new) }
        return new.value
    }
}
