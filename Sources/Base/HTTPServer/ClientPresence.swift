internal import Synchronization

/// Whether the client of a connection is still there, for requests that wait. One for each connection; safe from any thread.
///
/// A client has gone when its connection is closed, and also when it has only ended its own direction: until something is written, TCP shows
/// the two in the same way. Answers are still sent to it.
package final class ClientPresence: Sendable {
    /// One wish to be told.
    package struct Watch: Sendable {
        fileprivate let client: ClientPresence
        fileprivate let number: UInt64

        /// Ends the watch. A connection outlives its requests, and would collect their watches.
        package func cancel() {
            // What the closure holds is released outside the lock.
            _ = client.state.withLock { $0.watchers.removeValue(forKey: number) }
        }
    }

    private struct State {
        var isGone = false
        var lastNumber: UInt64 = 0
        var watchers: [UInt64: @Sendable () -> Void] = [:]
        /// The connection is closed after the answers that it is owed.
        var isDraining = false
        var interruptLongPoll: (@Sendable () -> Void)?
    }

    private let state = Mutex(State())
    private let noteLongPoll: @Sendable () -> Void

    /// - Parameter noteLongPoll: Tells the server that the connection has long polls.
    package init(noteLongPoll: @escaping @Sendable () -> Void = {}) { self.noteLongPoll = noteLongPoll }

    /// Begins a request that waits for minutes. On the connection's event loop.
    ///
    /// - Parameter interrupt: Called when the client has gone, or the server wants to close the connection; perhaps before this returns.
    /// - Returns: False if the connection has one already.
    package func beginLongPoll(_ interrupt: @escaping @Sendable () -> Void) -> Bool {
        guard state.withLock({ $0.interruptLongPoll == nil }) else { return false }
        noteLongPoll()
        let isEnding = state.withLock { state in
            state.interruptLongPoll = interrupt
            return state.isGone || state.isDraining
        }
        if isEnding { interrupt() }
        return true
    }

    package func endLongPoll() { _ = state.withLock { $0.interruptLongPoll.take() } }

    func drain() {
        let interrupt = state.withLock { state in
            state.isDraining = true
            return state.interruptLongPoll
        }
        interrupt?()
    }

    /// Calls `tell` once: on the connection's event loop when the client goes, or before returning if it has gone already.
    package func whenGone(_ tell: @escaping @Sendable () -> Void) -> Watch {
        let (number, isGone) = state.withLock { state in
            state.lastNumber += 1
            if !state.isGone { state.watchers[state.lastNumber] = tell }
            return (state.lastNumber, state.isGone)
        }
        if isGone { tell() }
        return Watch(client: self, number: number)
    }

    func leave() {
        let watchers = state.withLock { state in
            defer { (state.isGone, state.watchers) = (true, [:]) }
            return state.watchers
        }
        for tell in watchers.values { tell() }
        drain()
    }
}
