package import Access
package import HTTPServer
package import NIOCore
package import State

/// One API request as an operation sees it. The caller is authenticated, or the input carries a token instead.
///
/// Copy-on-write: each later step captures the call, and retaining one reference is cheaper than retaining a dozen.
@usableFromInline package struct Call: Sendable {
    private var storage: CallStorage

    /// - Parameter request: Signed by `principal`, unless that principal is anonymous.
    init(
        _ request: borrowing HTTPRequest, from principal: Principal, to endpoint: Endpoint, at now: Timestamp,
        on eventLoop: any EventLoop,
        _ services: Services, exchange: Exchange? = nil
    ) {
        storage = CallStorage(
            request, from: principal, to: endpoint, at: now, on: eventLoop, services, exchange: exchange)
    }

    package var endpoint: Endpoint { storage.endpoint }
    package var requestID: RequestID { storage.requestID }
    package var services: Services { storage.services }
    /// Set if the caller accepts an answer from stale state.
    package var staleRead: StaleRead? { storage.staleRead }
    /// The client's address. Policy conditions can use it, as they can `userAgent` and `referer`.
    var remoteAddress: SocketAddress? { storage.remoteAddress }
    package var userAgent: String? { storage.userAgent }
    package var referer: String? { storage.referer }
    var client: DisconnectNotifier { storage.client }
    /// Kept only for a ``LongPoll``, which checks the token again before it answers.
    var sessionToken: String? { storage.sessionToken }
    var bodyByteCount: Int { storage.body.byteCount }
    /// 0 unless the body is an `Upload`.
    var uploadByteCount: Int { storage.body.uploadByteCount }
    /// Whether the upload got its ``AdmissionControl`` slot before its body arrived, as the retry of a dropped upload
    /// can.
    var hasUploadSlot: Bool { storage.body.hasUploadSlot }

    package var principal: Principal {
        get { storage.principal }
        set { uniqueStorage().principal = newValue }
    }

    /// The state as the caller's account sees it, with the time and the event loop of the call.
    package var state: AccountView {
        get { storage.state }
        _modify {
            let storage = uniqueStorage()
            yield &storage.state
        }
    }

    /// The call's target resource. Set once the input is parsed.
    package var resource: Resource {
        get { storage.resource }
        set { uniqueStorage().resource = newValue }
    }

    /// The large member of an upload, which was left out when the input was parsed.
    package var uploadedMember: (any UploadedMember)? {
        get { storage.uploadedMember }
        set { uniqueStorage().uploadedMember = newValue }
    }

    /// Nil for a local call.
    package var failover: FailoverContext? {
        get { storage.failover }
        set { uniqueStorage().failover = newValue }
    }

    /// Collects what the response to a failover call must say.
    var exchange: Exchange? { storage.exchange }

    /// The caller's account.
    package var account: AccountID { storage.state.account }
    /// The node's wall-clock time when the call arrived.
    package var now: Timestamp { storage.state.now }
    /// The call's arrival time, in milliseconds since 1970.
    package var epochMilliseconds: Int64 { now.millisecondsSince1970 }
    /// The event loop on which the call and its continuations run.
    package var eventLoop: any EventLoop { storage.state.eventLoop }

    @inline(never)
    private mutating func uniqueStorage() -> CallStorage {
        if !isKnownUniquelyReferenced(&storage) { storage = CallStorage(copying: storage) }
        return storage
    }
}

/// The copy-on-write storage of a ``Call``. Sendable because it is only mutated while uniquely referenced.
private final class CallStorage: @unchecked Sendable {
    let endpoint: Endpoint
    let requestID: RequestID
    let services: Services
    let exchange: Exchange?
    let staleRead: StaleRead?
    let remoteAddress: SocketAddress?
    let userAgent: String?
    let referer: String?
    let client: DisconnectNotifier
    let sessionToken: String?
    let body: (byteCount: Int, uploadByteCount: Int, hasUploadSlot: Bool)
    // These properties skip run-time exclusivity checks, since they change only through the one `Call` that
    // references the storage, and the compiler checks access to that.
    @exclusivity(unchecked) var principal: Principal
    @exclusivity(unchecked) var state: AccountView
    @exclusivity(unchecked) var resource = Resource.any
    @exclusivity(unchecked) var failover: FailoverContext?
    @exclusivity(unchecked) var uploadedMember: (any UploadedMember)?

    init(
        _ request: borrowing HTTPRequest, from principal: Principal, to endpoint: Endpoint, at now: Timestamp,
        on eventLoop: any EventLoop,
        _ services: Services, exchange: Exchange?
    ) {
        guard let account = AccountID(principal.account) else {
            preconditionFailure("access keys belong to accounts of twelve digits")
        }
        self.principal = principal
        self.endpoint = endpoint
        self.services = services
        self.exchange = exchange
        requestID = request.id
        remoteAddress = request.remoteAddress
        client = request.client
        body = (request.bodyByteCount, request.upload?.byteCount ?? 0, request.upload?.reservation != nil)
        sessionToken = endpoint.cost == .watch ? request.header("x-amz-security-token") : nil
        userAgent = request.header("user-agent")
        referer = request.header("referer")
        state = services.state.account(account, at: now, on: eventLoop)
        let isReadOnly = endpoint.operation.isReadOnly
        staleRead = endpoint.allowsStaleRead ? StaleRead(request, services.state.log) : nil
        if !isReadOnly { state.arrival = endpoint.cost.arrival(on: request.connection) }
        if staleRead != nil { state.isCurrent = true }
    }

    init(copying other: CallStorage) {
        endpoint = other.endpoint
        requestID = other.requestID
        services = other.services
        exchange = other.exchange
        failover = other.failover
        client = other.client
        staleRead = other.staleRead
        remoteAddress = other.remoteAddress
        userAgent = other.userAgent
        referer = other.referer
        sessionToken = other.sessionToken
        principal = other.principal
        state = other.state
        resource = other.resource
        body = other.body
        uploadedMember = other.uploadedMember
    }
}
