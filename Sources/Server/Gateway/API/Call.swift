internal import Access
internal import NIOCore
internal import Secrets
internal import SecretStore

/// One call of somebody who is known, or who brings a token, as an operation sees it.
struct Call: Sendable {
    var principal: Principal
    let endpoint: Endpoint
    let requestID: RequestID
    let services: Services
    /// Those of the caller's account, with the time and the event loop of the call.
    var secrets: AccountSecrets
    /// How old the answer may be, if the caller does not insist on the newest state.
    let staleRead: StaleRead?
    /// Where it came from, and what it says of itself: for policies of callers other than the root.
    let source: SocketAddress?
    let userAgent: String?
    /// What the call touches, once its input is read.
    var resource = Resource.any
    /// What was decided by about the secret that the call touches; nil where nobody had to look.
    var protection: Protection?
    /// When that was looked at: see ``Applier/accessIndex``.
    var decisionIndex: UInt64 = 0
    /// The call word for word, for an operation that remembers its answers.
    var question: Question?

    /// - Parameter request: Signed by `principal`, unless that is nobody in particular.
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
        userAgent = principal.kind == .root ? nil : request.header("user-agent")
        secrets = services.secrets.account(account, at: now, on: eventLoop)
        staleRead = endpoint.operation.isReadOnly ? StaleRead(request, services.secrets.log) : nil
        if staleRead != nil { secrets.isCurrent = true }
    }

    /// The account of the caller.
    var account: AccountID { secrets.account }
    /// The node's wall clock when the call came in.
    var now: Timestamp { secrets.now }
    var millisecond: Int64 { now.millisecondsSince1970 }
    /// Where the call runs, and where its later parts come back to.
    var eventLoop: any EventLoop { secrets.eventLoop }
}
