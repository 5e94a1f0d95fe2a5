import Crypto
import Logging
import NIOCore
import NIOPosix
import Raft
import TLS

/// One of the two connections that this node makes to a peer, made again whenever it is gone. Belongs to the event loop.
///
/// Everything that this node says to the peer goes out here; what comes back is the answer to a ping or a request.
final class OutgoingLink {
    private enum State {
        /// The attempt of this number is under way: an older one that succeeds after all is of no use.
        case connecting(attempt: UInt64)
        case handshaking(LinkHandler)
        case open(LinkHandler)
        case waiting(Scheduled<Void>)
        case stopped
    }

    let identity: PeerIdentity
    let role: LinkRole
    private let address: PeerAddress
    private let core: TransportCore
    private let counting: PeerCounting
    private var state = State.stopped
    private var attempt: UInt64 = 0
    private var backoff: Backoff
    /// What the last failure was, so that a peer that stays away is one line and not one each attempt.
    private var reported: String?
    /// Whether the last attempt met a ``SealedNodeListener``.
    private(set) var isSealed = false
    /// Whether the latest attempt to connect has failed, in a way that suggests that the peer is not running.
    private(set) var hasFailedToConnect = false

    private var pingNumber: UInt64 = 0
    private var pingedAt: NIODeadline?
    private(set) var roundTrip: TimeAmount?
    private(set) var requests = PendingRequests()

    init(identity: PeerIdentity, role: LinkRole, address: PeerAddress, core: TransportCore, counting: PeerCounting) {
        self.identity = identity
        self.role = role
        self.address = address
        self.core = core
        self.counting = counting
        backoff = Backoff(from: core.limits.reconnectDelayMin, to: core.limits.reconnectDelayMax)
    }

    /// The agreed version while the link is open.
    var version: UInt16? { if case .open(let connection) = state { connection.version } else { nil } }

    var queuedFrames: Int { if case .open(let connection) = state { connection.sender?.queuedFrames ?? 0 } else { 0 } }

    // MARK: Life

    func start() { connect() }

    /// Ends the link for good.
    ///
    /// - Returns: The channel that is closing, if there is one.
    func stop(_ end: LinkEnd) -> (any Channel)? {
        switch state {
        case .connecting, .stopped:
            state = .stopped
            return nil
        case .waiting(let retry):
            retry.cancel()
            state = .stopped
            return nil
        case .handshaking(let connection), .open(let connection):
            let wasOpen = version != nil
            state = .stopped
            connection.fail(.closedHere(end))
            if wasOpen { core.linkChanged(self, isOpen: false) }
            return connection.channel
        }
    }

    /// Ends the connection that there is; the link makes a new one.
    func restart(_ end: LinkEnd) {
        switch state {
        case .handshaking(let connection), .open(let connection): connection.fail(.closedHere(end))
        case .connecting, .waiting, .stopped: break
        }
    }

    private func connect() {
        attempt += 1
        state = .connecting(attempt: attempt)
        let bootstrap = ClientBootstrap(group: core.eventLoop)
            .connectTimeout(core.limits.connectTimeout)
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .channelOption(.socketOption(.so_keepalive), value: 1)
        // Names are looked up one after the other, and an address must not wait for that.
        let connecting =
            if let address = try? SocketAddress(ipAddress: address.host, port: address.port) {
                bootstrap.connect(to: address)
            } else {
                bootstrap.connect(host: address.host, port: address.port)
            }
        connecting.assumeIsolated().whenComplete { [attempt] result in self.connected(result, attempt: attempt) }
    }

    private func connected(_ result: Result<any Channel, any Error>, attempt: UInt64) {
        guard case .connecting(attempt) = state else {
            if case .success(let channel) = result { channel.close(promise: nil) }
            return
        }
        switch result {
        case .failure(let error): retry(after: .transport("\(error)"))
        case .success(let channel):
            do {
                let session = try core.callerContexts.current.makeClientSession(to: .uri(identity.uri))
                let isControl = role == .control
                let connection = LinkHandler(
                    channel: channel, events: self,
                    queueBytesMax: isControl ? core.limits.controlQueueBytesMax : core.limits.bulkQueueBytesMax,
                    queueFramesMax: isControl ? core.limits.controlQueueFramesMax : core.limits.bulkQueueFramesMax)
                state = .handshaking(connection)
                // Ours first, so that it hears whatever becomes of the handshake that begins with the second.
                try channel.pipeline.syncOperations.addHandler(connection)
                try channel.pipeline.syncOperations.addHandler(
                    TLSHandler(session: session, handshakeTimeout: core.limits.handshakeTimeout), position: .first)
                if !channel.isActive { connection.fail(.closed) }
            } catch {
                channel.close(promise: nil)
                retry(after: LinkFailure(error))
            }
        }
    }

    private func retry(after failure: LinkFailure) {
        report(failure)
        let wasOpen = version != nil
        isSealed = if case .tls(let error) = failure { error.isFromSealedNode } else { false }
        let delay = reconnectsAtOnce ? .zero : core.delay(&backoff)
        state = .waiting(
            core.eventLoop.assumeIsolated().scheduleTask(in: delay) {
                // Cancelled by ``stop(_:)``, it runs all the same when the loop has taken it out already.
                if case .waiting = self.state { self.connect() }
            })
        switch failure {
        // This node gave up the attempt, or the peer itself refused it. Any other answer comes from a peer that is
        // stopping or sealed, or from another program at its address.
        case .closedHere, .refused: hasFailedToConnect = false
        default: hasFailedToConnect = !wasOpen
        }
        if role == .control { core.reportIfUnreachable(identity.node) }
    }

    /// A follower learns from the first attempt whether its leader has ended, so that attempt does not wait. A
    /// connection that closes right after it opened does wait, or a peer could keep this node in a loop of handshakes.
    private var reconnectsAtOnce: Bool {
        guard case .open(let connection) = state else { return false }
        return role == .control && .now() - connection.startedAt >= core.limits.reconnectDelayMin
    }

    private func report(_ failure: LinkFailure) {
        let text = "\(failure.label): \(failure.detail ?? "")"
        guard reported != text else { return }
        reported = text
        core.report(failure, "link to peer failed", peer: identity.node, role: role)
    }

    // MARK: Time

    /// Looks after the connection; called each ping interval.
    func tick(_ now: NIODeadline) {
        switch state {
        case .handshaking(let connection):
            if now - connection.startedAt > core.limits.handshakeTimeout { connection.fail(.handshakeTimedOut) }
        case .open(let connection):
            guard now - connection.heardAt <= core.limits.silenceMax else { return connection.fail(.closedHere(.silent)) }
            // One ping at a time is measured; the next one asks again all the same, for a sign of life.
            pingNumber += 1
            pingedAt = now
            _ = connection.send(.ping(pingNumber))
        case .connecting, .waiting, .stopped: break
        }
    }

    // MARK: Sending

    /// Queues a message of the core; it is lost, and counted, where the link is down or its queue full.
    func send(_ term: Term, _ payload: Message.Payload) {
        guard case .open(let connection) = state, payload.byteCountMax <= WireFormat.frameBytesMax, connection.send(.raft(term, payload)) else {
            counting.counters.framesDropped += 1
            return
        }
    }

    func request(kind: UInt16, body: ByteBuffer, timeout: TimeAmount) -> EventLoopFuture<PeerReply> {
        let loop = core.eventLoop
        guard case .open(let connection) = state else { return loop.makeFailedFuture(PeerRequestError.notConnected) }
        let frame = Frame.request(id: requests.nextID, kind: kind, body: body)
        guard frame.byteCountMax <= WireFormat.frameBytesMax else { return loop.makeFailedFuture(PeerRequestError.tooLarge) }
        guard requests.count < core.limits.requestsMax, connection.send(frame) else {
            return loop.makeFailedFuture(PeerRequestError.queueFull)
        }
        let id = requests.nextID
        let promise = loop.makePromise(of: PeerReply.self)
        let deadline = loop.assumeIsolated().scheduleTask(in: timeout) { self.requests.fail(id, .timedOut) }
        requests.add(promise, deadline: deadline)
        return promise.futureResult
    }
}

extension OutgoingLink: LinkEvents {
    func secured(_ connection: LinkHandler, applicationProtocol: String?) {
        guard let certificate = core.peerCertificate(of: connection) else { return connection.fail(.noIdentity) }
        // TLS has compared the name with the one called; what is left is whether the node is still welcome.
        if let failure = core.refusal(of: identity.node, certificate) { return connection.fail(failure) }
        counting.certificateNotAfter = certificate.notAfter
        connection.counting = counting
        var hello = core.hello(role)
        hello.note = core.handler?.helloNote ?? []
        _ = connection.send(.hello(hello))
    }

    func received(_ frame: Frame, on connection: LinkHandler) {
        switch (state, frame) {
        case (.handshaking, .helloReply(let version, let hello)): opened(connection, version, hello)
        case (.handshaking, .refusal(let end, let note)):
            connection.fail(.refused(end))
            core.refused(by: identity.node, end, note: note)
        case (_, .close(let end)): connection.fail(.closedByPeer(end))
        case (.open, .pong(let number)):
            if number == pingNumber, let pingedAt {
                roundTrip = .now() - pingedAt
                self.pingedAt = nil
            }
        case (.open, .reply(let id, let reply)): requests.succeed(id, reply)
        default: connection.fail(.unexpectedFrame(frame.kind))
        }
    }

    private func opened(_ connection: LinkHandler, _ version: UInt16, _ hello: Hello) {
        guard hello.cluster == identity.cluster, hello.node == identity.node, hello.role == role else { return connection.fail(.wrongIdentity) }
        guard core.configuration.acceptsBuildVersion(hello.buildVersion) else { return connection.fail(.releaseTooOld(hello.buildVersion)) }
        guard core.configuration.protocolVersions.contains(version) else { return connection.fail(.noCommonVersion) }
        connection.open(version: version)
        state = .open(connection)
        backoff.reset()
        (reported, isSealed, hasFailedToConnect) = (nil, false, false)
        counting.counters.connectionsMade += 1
        core.linkChanged(self, isOpen: true)
    }

    func ended(_ connection: LinkHandler, _ failure: LinkFailure, framesLost: Int) {
        counting.counters.framesDropped += UInt64(framesLost)
        (pingedAt, roundTrip) = (nil, nil)
        let wasOpen = version != nil
        let isStopped = if case .stopped = state { true } else { false }
        if !isStopped { retry(after: failure) }
        // Last, because whoever hears of it may ask at once for something else.
        requests.failAll(.connectionLost)
        if wasOpen { core.linkChanged(self, isOpen: false) }
    }
}

@available(*, unavailable)
extension OutgoingLink: Sendable {}
