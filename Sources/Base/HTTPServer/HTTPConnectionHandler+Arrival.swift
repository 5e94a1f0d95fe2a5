internal import NIOCore

/// Determines when each request arrived; see ``ArrivalMonitor``.
extension HTTPConnectionHandler {
    /// A read of this size may have left more bytes in the socket.
    static let largeReadByteCountMin = 8_192

    /// Whether any part of a request waits here or in the socket.
    var hasUnhandledInput: Bool { isParsing || !input.isEmpty || upload != nil || unreadByteCount > 0 }

    private var unreadByteCount: Int { context.flatMap { arrivals?.unreadByteCount(of: $0.channel) } ?? 0 }

    /// Dates the request that is about to be handled.
    ///
    /// - Parameter followingByteCount: How many bytes have been received after its end.
    func recordArrival(followingByteCount: Int) {
        guard let arrivals else { return }
        arrivals.heartbeat()
        let end = backlog.receivedByteCount - followingByteCount
        connection.receivedAt = backlog.arrival(ofRequestEndingAt: end) ?? arrivals.earliestArrival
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
