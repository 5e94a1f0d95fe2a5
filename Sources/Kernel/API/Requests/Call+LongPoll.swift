internal import Access
internal import AuditRecords
internal import AuditTrail
internal import HTTPServer
internal import State

/// A call that may wait for minutes. Its connection does not count against the limit for other calls, and its caller is
/// checked again before the response. It is excluded from latency metrics, and has a separate ``RequestQuota``.
package struct LongPoll: Sendable {
    private let client: DisconnectNotifier
    private let admission: AdmissionControl
    private let share: CallerShare
    private let entryID: UInt64

    /// Registers a long poll. Call ``end()`` once the call is answered.
    ///
    /// - Parameters:
    ///   - byteCount: The memory that the call holds for its input.
    ///   - interrupt: Called when the call must be answered immediately, because the client has disconnected or the
    ///     node is closing the connection.
    ///   - evict: Called when a caller that uses less of the queue needs the slot. The call must then fail with
    ///     ``APIError/tooManyWatchers``.
    /// - Throws: ThrottlingException if the node is full and this caller uses the largest share, or if the connection
    ///   already has a long poll.
    package init(
        _ call: Call, byteCount: Int, interrupt: @escaping @Sendable () -> Void, evict: @escaping @Sendable () -> Void
    ) throws(APIError) {
        guard call.principal.session == nil || call.sessionToken != nil else {
            throw APIError(
                .invalidParameter,
                "This call cannot be presigned. Send the session token in the header X-Amz-Security-Token.")
        }
        client = call.client
        admission = call.services.admission
        share = CallerShare(of: call.principal)
        guard let entryID = admission.enqueue(.watch, for: share, byteCount: byteCount, { _ in evict() }) else {
            throw .tooManyWatchers
        }
        self.entryID = entryID
        guard client.beginLongPoll(interrupt) else {
            admission.cancel(entryID, .watch, of: share)
            throw .tooManyWatchers
        }
    }

    package func end() {
        client.endLongPoll()
        admission.cancel(entryID, .watch, of: share)
    }

    /// Checks that the caller's session is still valid. ``Authorizer/permissions(of:)`` checks its access key, user or role.
    ///
    /// - Parameter call: The result of ``Call/withCurrentTime()``.
    /// - Throws: UnrecognizedClientException.
    package func revalidateSession(_ call: Call) throws(APIError) -> Reply<Void> {
        try call.requireValidSession()
        guard let claim = call.principal.runnerClaim else { return .now(()) }
        guard let sessions = call.services.authorizer.runnerSessions else { throw .unrecognizedClient }
        return try sessions.requireActiveClaim(claim, call).map { _ in () }
    }
}

extension Call {
    /// Checks that the caller's session, if it has one, has neither expired nor lost the key of its token. Only for
    /// ``CostClass/watch``, whose calls keep that token.
    package func requireValidSession() throws(APIError) {
        guard let session = principal.session else { return }
        let tokens = try store.runQuery { _ in try services.sessionKeys.tokens() }
        guard epochSeconds < session.expiresAt, let sessionToken,
            tokens.open(sessionToken, of: principal.accessKeyID) != nil
        else { throw .unrecognizedClient }
    }

    /// Leaves a call that only repeats an earlier one out of the audit trail, like an ``Operation/isEmptyPoll(_:)``.
    package func skipAuditRecord() {
        exchange?.isEmptyPoll = true
        exchange?.audit = nil
    }

    /// Whether the client has asked for heartbeats. A failover call gets none, since the region may stop taking such calls.
    package var acceptsHeartbeats: Bool { failover == nil && exchange?.connection.acceptsHeartbeats == true }

    /// Tells the client of a ``LongPoll`` to go on waiting, in place of an empty response and the next call.
    ///
    /// - Returns: False if the call must be answered instead. That includes every state in which the node might refuse
    ///   the next call.
    package func sendHeartbeat() -> Bool {
        guard store.isTrusted, store.servingCache.isKnownToServe, services.recorder?.trail.refusesCalls != true
        else { return false }
        return exchange?.connection.sendHeartbeat() ?? false
    }
}

extension APIError {
    package static let tooManyWatchers = APIError(
        .throttling,
        "This node has too many watchers, or this connection has one already. Try another node, or have watchers-max raised."
    )
}

extension Call {
    /// Returns the call with its time updated after a wait, so that policies and the audit record use the current time.
    package func withCurrentTime() -> Call {
        var call = self
        var view = services.state.account(account, at: services.now(), on: eventLoop)
        view.isCurrent = state.isCurrent
        view.arrival = state.arrival
        view.exchange = state.exchange
        view.audit = state.audit
        view.audit?.setTime(to: view.now.millisecondsSince1970)
        call.state = view
        return call
    }

    /// The milliseconds until the caller's session expires; nil if the caller has no session.
    package var sessionMillisecondsLeft: Int64? {
        principal.session.map { max(0, $0.expiresAt * 1_000 - epochMilliseconds) }
    }
}
