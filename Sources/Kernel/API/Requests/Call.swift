package import Access
package import HTTPServer
package import NIOCore
package import State

/// One call of somebody who is known, or who brings a token, as an operation sees it.
///
/// Copy-on-write: each later step captures the call, and one reference is cheaper to count than a dozen.
package struct Call: Sendable {
    private var facts: Facts

    /// - Parameter request: Signed by `principal`, unless that is nobody in particular.
    init(
        _ request: borrowing HTTPRequest, from principal: Principal, to endpoint: Endpoint, at now: Timestamp, on eventLoop: any EventLoop,
        _ services: Services
    ) {
        facts = Facts(request, from: principal, to: endpoint, at: now, on: eventLoop, services)
    }

    package var endpoint: Endpoint { facts.endpoint }
    package var requestID: RequestID { facts.requestID }
    package var services: Services { facts.services }
    /// How old the answer may be, if the caller does not insist on the newest state.
    package var staleRead: StaleRead? { facts.staleRead }
    /// Where it came from, and what it says of itself: for policies.
    var source: SocketAddress? { facts.source }
    package var userAgent: String? { facts.userAgent }
    package var referer: String? { facts.referer }
    var client: ClientPresence { facts.client }
    /// Of a ``LongPoll`` only, which checks it again.
    var sessionToken: String? { facts.sessionToken }
    var bodyByteCount: Int { facts.body.byteCount }
    /// 0 unless the body is an `Upload`.
    var uploadByteCount: Int { facts.body.uploadByteCount }
    /// Whether the upload got its turn before it arrived: see ``DroppedUploads``.
    var hasUploadTurn: Bool { facts.body.hasUploadTurn }

    package var principal: Principal {
        get { facts.principal }
        set { ownFacts().principal = newValue }
    }

    /// The state as the caller's account sees it, with the time and the event loop of the call.
    package var state: AccountView {
        get { facts.state }
        set { ownFacts().state = newValue }
    }

    /// What the call touches, once its input is read.
    package var resource: Resource {
        get { facts.resource }
        set { ownFacts().resource = newValue }
    }

    /// The long member, if the body is so long that the input was read without it.
    package var uploadedMember: (any UploadedMember)? {
        get { facts.uploadedMember }
        set { ownFacts().uploadedMember = newValue }
    }

    /// The account of the caller.
    package var account: AccountID { facts.state.account }
    /// The node's wall clock when the call came in.
    package var now: Timestamp { facts.state.now }
    package var millisecond: Int64 { now.millisecondsSince1970 }
    /// Where the call runs, and where its later parts come back to.
    package var eventLoop: any EventLoop { facts.state.eventLoop }

    @inline(never)
    private mutating func ownFacts() -> Facts {
        if !isKnownUniquelyReferenced(&facts) { facts = Facts(copying: facts) }
        return facts
    }
}

/// Sendable: only a ``Call`` that has it alone changes it.
private final class Facts: @unchecked Sendable {
    let endpoint: Endpoint
    let requestID: RequestID
    let services: Services
    let staleRead: StaleRead?
    let source: SocketAddress?
    let userAgent: String?
    let referer: String?
    let client: ClientPresence
    let sessionToken: String?
    let body: (byteCount: Int, uploadByteCount: Int, hasUploadTurn: Bool)
    // No check of exclusive access at run time: they are only ever read or replaced whole.
    @exclusivity(unchecked) var principal: Principal
    @exclusivity(unchecked) var state: AccountView
    @exclusivity(unchecked) var resource = Resource.any
    @exclusivity(unchecked) var uploadedMember: (any UploadedMember)?

    init(
        _ request: borrowing HTTPRequest, from principal: Principal, to endpoint: Endpoint, at now: Timestamp, on eventLoop: any EventLoop,
        _ services: Services
    ) {
        guard let account = AccountID(principal.account) else { preconditionFailure("access keys belong to accounts of twelve digits") }
        self.principal = principal
        self.endpoint = endpoint
        self.services = services
        requestID = request.id
        source = request.remoteAddress
        client = request.client
        body = (request.bodyByteCount, request.upload?.byteCount ?? 0, request.upload?.reservation != nil)
        sessionToken = endpoint.cost == .watch ? request.header("x-amz-security-token") : nil
        userAgent = request.header("user-agent")
        referer = request.header("referer")
        state = services.state.account(account, at: now, on: eventLoop)
        staleRead = endpoint.operation.isReadOnly ? StaleRead(request, services.state.log) : nil
        if staleRead != nil { state.isCurrent = true }
    }

    init(copying other: Facts) {
        (endpoint, requestID, services, client) = (other.endpoint, other.requestID, other.services, other.client)
        (staleRead, source, userAgent, referer) = (other.staleRead, other.source, other.userAgent, other.referer)
        (sessionToken, principal, state, resource) = (other.sessionToken, other.principal, other.state, other.resource)
        (body, uploadedMember) = (other.body, other.uploadedMember)
    }
}
