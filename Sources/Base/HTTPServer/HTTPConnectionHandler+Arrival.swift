internal import NIOCore
internal import Telemetry

/// Determines when each request arrived; see ``ArrivalMonitor``.
extension HTTPConnectionHandler {
    /// A read of this size may have left more bytes in the socket.
    static let largeReadByteCountMin = 8_192
    /// How long a request must have waited before its client is suspected of having left. Below the timeouts of AWS's
    /// SDKs, and above the error of ``ArrivalMonitor``.
    private static let abandonedWaitNanosecondsMin: UInt64 = 2_000_000_000

    /// Whether any part of a request waits here or in the socket.
    var hasUnhandledInput: Bool { isParsing || !input.isEmpty || upload != nil || unreadByteCount > 0 }

    private var unreadByteCount: Int { context?.channel.unreadByteCount ?? 0 }

    /// Dates the request that is about to be handled.
    ///
    /// - Parameter followingByteCount: How many bytes have been received after its end.
    func recordArrival(followingByteCount: Int) {
        if followingByteCount > 0 || !slots.isEmpty { hasPipelined = true }
        guard let arrivals else { return }
        connection.handledAt = arrivals.heartbeat()
        let end = backlog.receivedByteCount - followingByteCount
        connection.receivedAt = backlog.arrival(ofRequestEndingAt: end) ?? arrivals.earliestArrival
    }

    /// Whether the client has given up on that request while it waited for this node.
    ///
    /// TCP does not tell a client that has left from one that has closed only its direction and still waits. SDKs never
    /// do the latter, but scripts and clients that pipeline may.
    var isRequestAbandoned: Bool {
        guard parser.isFromSDK, !hasPipelined, let arrivals, let context else { return false }
        return arrivals.stalls.now() > connection.receivedAt + Self.abandonedWaitNanosecondsMin
            && context.channel.hasPeerClosed
    }

    func watchBacklog() {
        guard !isBacklogWatched, phase == .open else { return }
        isBacklogWatched = true
        arrivals?.watchBacklog(of: self)
    }

    /// - Returns: Whether the next tick must measure again.
    func measureBacklog() -> Bool {
        guard let arrivals, phase == .open else { return false }
        let unreadByteCount = unreadByteCount
        if unreadByteCount == 0, input.isEmpty, upload == nil {
            backlog.removeAll()
        } else {
            backlog.mark(unreadByteCount: unreadByteCount, since: arrivals.earliestArrival)
        }
        isBacklogWatched = unreadByteCount > 0 || !input.isEmpty || isReadSuppressed
        return isBacklogWatched
    }

    /// Must run before responses are sent, so that a client's next request is not taken for part of the backlog.
    func clearBacklogIfHandled() {
        if !backlog.isEmpty, !hasUnhandledInput { backlog.removeAll() }
    }

    /// A client sends no request before the server's part of the handshake, since early data is not accepted. So a
    /// connection that waited in the accept queue holds no old request.
    func willReplyToHandshake() {
        arrivals?.heartbeat()
        backlog.removeAll()
    }
}
