internal import Access
internal import AuditRecords
internal import HTTPServer
internal import NIOCore
internal import Requests
internal import Synchronization

/// Everything known about a request so far. Each step adds to it, until ``APIResponder`` finishes the request.
///
/// Sendable because the steps run in sequence, and only the current step uses it. For the same reason its properties
/// skip exclusivity checks.
final class Exchange: @unchecked Sendable {
    let id: RequestID
    let startedAt = NIODeadline.now()
    /// The client's address.
    let remoteAddress: SocketAddress?
    let connection: ClientConnection
    /// Set while the call counts against its caller's share of memory.
    @exclusivity(unchecked) var memory: MemoryBudget.Reservation?
    /// The requested operation. Set by routing.
    @exclusivity(unchecked) var endpoint: Endpoint?
    /// Set once the request is authenticated.
    @exclusivity(unchecked) var caller: Principal?
    /// The target resource. Set once the input is parsed.
    @exclusivity(unchecked) var resource = Resource.any
    /// Set if the caller accepts an answer from stale state.
    @exclusivity(unchecked) var staleRead: StaleRead?
    /// The audit record. Set once the caller is known, if the node audits calls.
    @exclusivity(unchecked) var audit: AuditRecordBuilder?
    /// Whether the call is a poll that found no work. Such a call is counted, but neither timed nor audited.
    @exclusivity(unchecked) var isEmptyPoll = false
    /// The region of the signature, unless it is this cluster's.
    @exclusivity(unchecked) var signedRegion: String?
    /// Set if the call, or an item of its batch, is a failover call.
    @exclusivity(unchecked) var failover: FailoverContext?
    /// Whether any item of a failover call is a replica; nil until it has reached one.
    @exclusivity(unchecked) var isFromReplica: Bool?
    /// The error that the client got while the call was still waiting. The audit record and the metrics show it too.
    @exclusivity(unchecked) var overdueError: APIError?
    /// Behind a lock, since a call may write from any thread.
    let writes = Mutex<(latest: ProposalID?, areStopped: Bool)>((nil, false))

    init(_ request: borrowing HTTPRequest) {
        id = request.id
        connection = request.connection
        remoteAddress = request.remoteAddress
    }

    /// The protocol of the response. A request that matches no service is answered in AWS JSON.
    var format: ServiceProtocol { endpoint?.service.format ?? .json(targetPrefix: "") }
}
