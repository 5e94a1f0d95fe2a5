internal import Access
internal import AuditRecords
internal import HTTPServer
internal import State

/// A call that waits for minutes. Its connection does not count against those of other calls, and its caller is checked again before the answer.
/// It is never timed, and has a ``RequestQuota`` of its own.
package struct LongPoll: Sendable {
    private let client: ClientPresence
    private let admission: AdmissionControl
    private let share: Share
    private let number: UInt64

    /// Call ``end()`` when the call is answered.
    ///
    /// - Parameters:
    ///   - byteCount: The memory that the call holds for its input.
    ///   - interrupt: Called when the answer is due at once: the client has gone, or the node closes the connection.
    ///   - displace: Called when a caller with a smaller share needs the room. The call must then fail with ``APIError/tooManyWatchers``.
    /// - Throws: ThrottlingException if the node is full and the caller has the largest share, or the connection has a long poll already.
    package init(
        _ call: Call, byteCount: Int, interrupt: @escaping @Sendable () -> Void, displace: @escaping @Sendable () -> Void
    ) throws(APIError) {
        guard call.principal.session == nil || call.sessionToken != nil else {
            throw APIError(.invalidParameter, "This call cannot be presigned. Send the session token in the header X-Amz-Security-Token.")
        }
        (client, admission, share) = (call.client, call.services.admission, Share(of: call.principal))
        guard let number = admission.enqueue(.watch, for: share, byteCount: byteCount, { _ in displace() }) else { throw .tooManyWatchers }
        self.number = number
        guard client.beginLongPoll(interrupt) else {
            admission.cancel(number, .watch, of: share)
            throw .tooManyWatchers
        }
    }

    package func end() {
        client.endLongPoll()
        admission.cancel(number, .watch, of: share)
    }

    /// Checks that the caller's session still counts. ``Authorizer/rights(of:)`` tells whether its key, user or role does.
    ///
    /// - Parameter call: As ``Call/resumed()`` gives it.
    /// - Throws: UnrecognizedClientException.
    package func confirm(_ call: Call) throws(APIError) -> Reply<Void> {
        guard let session = call.principal.session else { return .now(()) }
        let tokens = try call.store.ask { _ in try call.services.sessionKeys.tokens() }
        guard call.second < session.expiresAt, let token = call.sessionToken, tokens.open(token, of: call.principal.accessKeyID) != nil else {
            throw .unrecognizedClient
        }
        guard let claim = session.runnerClaim else { return .now(()) }
        guard let sessions = call.services.authorizer.claimedSessions else { throw .unrecognizedClient }
        return try sessions.whileHolding(claim, call).map { _ in () }
    }
}

extension APIError {
    package static let tooManyWatchers = APIError(
        .throttling, "This node has too many watchers, or this connection has one already. Try another node, or have watchers-max raised.")
}

extension Call {
    /// The call after a wait. Policies and the call's record get the present time.
    package func resumed() -> Call {
        var call = self
        var view = services.state.account(account, at: services.now(), on: eventLoop)
        (view.isCurrent, view.audit) = (state.isCurrent, state.audit)
        view.audit?.move(to: view.now.millisecondsSince1970)
        call.state = view
        return call
    }

    /// How many milliseconds the caller's session still lasts; nil for a caller without a session.
    package var sessionMillisecondsLeft: Int64? { principal.session.map { max(0, $0.expiresAt * 1_000 - millisecond) } }
}
