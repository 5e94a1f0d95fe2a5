internal import Synchronization

/// Tells waiting requests when their client disconnects. One per connection; thread-safe.
///
/// A half-close also counts as a disconnect, because TCP cannot distinguish it from a full close until something is
/// written. Responses are still sent in that case.
package final class DisconnectNotifier: Sendable {
    /// A registered disconnect callback.
    package struct Registration: Sendable {
        fileprivate let client: DisconnectNotifier
        fileprivate let id: UInt64

        /// Unregisters the callback. Needed because a connection outlives its requests and would accumulate their
        /// callbacks.
        package func cancel() {
            // The closure's captures are released outside the lock.
            _ = client.state.withLock { $0.disconnectHandlers.removeValue(forKey: id) }
        }
    }

    private struct State {
        var isDisconnected = false
        var lastRegistrationID: UInt64 = 0
        var disconnectHandlers: [UInt64: @Sendable () -> Void] = [:]
        /// Whether the connection will close once its pending responses are sent.
        var isDraining = false
        var interruptLongPoll: (@Sendable () -> Void)?
    }

    private let state = Mutex(State())
    private let onLongPoll: @Sendable () -> Void

    /// - Parameter onLongPoll: Notifies the server that this connection is used for long polls.
    package init(onLongPoll: @escaping @Sendable () -> Void = {}) { self.onLongPoll = onLongPoll }

    /// Starts a long poll, a request that may wait for minutes. Call on the connection's event loop.
    ///
    /// - Parameter interrupt: Called when the client disconnects or the server wants to close the connection, possibly
    ///   before this returns.
    /// - Returns: False if the connection already has a long poll.
    package func beginLongPoll(_ interrupt: @escaping @Sendable () -> Void) -> Bool {
        guard state.withLock({ $0.interruptLongPoll == nil }) else { return false }
        onLongPoll()
        let isEnding = state.withLock { state in
            state.interruptLongPoll = interrupt
            return state.isDisconnected || state.isDraining
        }
        if isEnding { interrupt() }
        return true
    }

    package func endLongPoll() { _ = state.withLock { $0.interruptLongPoll.take() } }

    /// Ends the requests that wait at their client's wish, as a disconnect would, but keeps the connection.
    func interruptWaits() {
        let handlers = state.withLock { state in
            Array(exchange(&state.disconnectHandlers, with: [:]).values) + [state.interruptLongPoll].compactMap(\.self)
        }
        for handler in handlers { handler() }
    }

    func drain() {
        let interrupt = state.withLock { state in
            state.isDraining = true
            return state.interruptLongPoll
        }
        interrupt?()
    }

    /// Calls `handler` once: on the connection's event loop when the client disconnects or an unhealthy server ends
    /// the wait, or before returning if the client has already disconnected.
    package func onDisconnect(_ handler: @escaping @Sendable () -> Void) -> Registration {
        let (registrationID, isDisconnected) = state.withLock { state in
            state.lastRegistrationID += 1
            if !state.isDisconnected { state.disconnectHandlers[state.lastRegistrationID] = handler }
            return (state.lastRegistrationID, state.isDisconnected)
        }
        if isDisconnected { handler() }
        return Registration(client: self, id: registrationID)
    }

    func markDisconnected() {
        let handlers = state.withLock { state in
            defer { (state.isDisconnected, state.disconnectHandlers) = (true, [:]) }
            return state.disconnectHandlers
        }
        for handler in handlers.values { handler() }
        drain()
    }
}
