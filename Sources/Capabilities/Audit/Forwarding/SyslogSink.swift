internal import AuditTrail
internal import CommandLine
internal import Crypto
internal import Encodings
internal import HTTPClient
internal import NIOCore
internal import NIOPosix
internal import Synchronization
internal import TLS

/// Sends syslog (RFC 5424) over TLS (RFC 5425).
///
/// Syslog has no acknowledgements. However, a receiver closes its side once it has read the sender's close_notify (RFC
/// 5425, section 4.4), and therefore everything before it. Each batch uses its own connection, and counts as delivered
/// if the receiver closes after the node's close_notify and within `closeTimeout` of it. Both bounds detect a proxy
/// without a backend, which closes either immediately or after seconds of retries. This is a heuristic, not a
/// guarantee.
final class SyslogSink: AuditSink {
    private static let timeout = TimeAmount.seconds(20)
    /// How long the node stays connected after a batch, to see whether the receiver closes first.
    private static let lingerTime = TimeAmount.milliseconds(500)
    /// After a batch that waited `lingerTime` is delivered, batches skip that wait for this long, so that a busy node
    /// keeps up.
    private static let lingerInterval = TimeAmount.seconds(1)
    private static let closeTimeout = TimeAmount.seconds(2)
    /// Facility 13 (log audit), severity 6 (informational).
    private static let priority = 13 * 8 + 6

    let name = "syslog"
    let settingName = "audit-syslog"
    let batching = Batching.immediate
    private let address: NodeAddress
    private let tls: ClientTLS
    private let nextLingerAt = Mutex(NIODeadline.distantPast)

    init(address: NodeAddress, tls: ClientTLS) {
        self.address = address
        self.tls = tls
    }

    func deliver(_ events: [CloudTrailEvent], region: String) async throws {
        // The host name includes the region, because node IDs repeat across regions.
        let text = events.map {
            "<\(Self.priority)>1 \($0.time) node-\($0.entry.node).\(region) conclave - \($0.name.prefix(32)) - \($0.json.asOneLine)"
        }
        .map { "\($0.utf8.count) \($0)" }.joined()
        let lingerDueAt = nextLingerAt.withLock { exchange(&$0, with: .distantPast) }
        let shouldLinger = NIODeadline.now() >= lingerDueAt
        let context = try tls.context()
        do { try await send(text, with: context, lingering: shouldLinger ? Self.lingerTime : .zero) } catch {
            throw failureWithAdvice(error)
        }
        nextLingerAt.withLock { $0 = shouldLinger ? .now() + Self.lingerInterval : lingerDueAt }
    }

    /// Adds advice to an error. A server that rejects the node's certificate may just disconnect, so any failure after
    /// connecting can have that cause.
    private func failureWithAdvice(_ error: any Error) -> ClientFailure {
        let reason = ClientFailure.reason(error, advice: tls.unknownCAAdvice)
        if error is NIOConnectionError || ClientFailure.certificateError(in: error) != nil {
            return ClientFailure(reason)
        }
        let advice =
            tls.clientCertificate == nil
            ? "set audit-certificate-file and audit-key-file" : "check that it accepts audit-certificate-file"
        return ClientFailure("\(reason); if the server asks for a client certificate, \(advice)")
    }

    private func send(_ text: String, with context: TLSContext, lingering linger: TimeAmount) async throws {
        let connecting = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton).connect(
            lookingUp: address.host, port: Int(address.port))
        try await connecting.flatMap { [address] channel in
            let completion = channel.eventLoop.makePromise(of: Void.self)
            let deadline = channel.eventLoop.scheduleTask(in: Self.timeout) { completion.fail(ResponseTimeoutError()) }
            let closingHandler = ClosingHandler(completion, closeTimeout: Self.closeTimeout)
            do {
                try channel.pipeline.syncOperations.addHandler(closingHandler)
                try channel.pipeline.syncOperations.addHandler(
                    TLSHandler(session: try context.makeClientSession(to: .host(address.host))), position: .first)
                let sent = channel.writeAndFlush(ByteBuffer(string: text)).flatMap {
                    channel.eventLoop.scheduleTask(in: linger) {}.futureResult
                }
                sent.assumeIsolated().whenComplete { closingHandler.close(channel, after: $0) }
            } catch {
                completion.fail(error)
            }
            return completion.futureResult.always { _ in
                deadline.cancel()
                channel.close(promise: nil)
            }
        }.get()
    }
}

/// Reports how and when the receiver closes the connection. A receiver that leaves bytes unread resets it.
private final class ClosingHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let completion: EventLoopPromise<Void>
    private let closeTimeout: TimeAmount
    /// When the node's close_notify was sent.
    private var closedAt: NIODeadline?

    init(_ completion: EventLoopPromise<Void>, closeTimeout: TimeAmount) {
        self.completion = completion
        self.closeTimeout = closeTimeout
    }

    func close(_ channel: any Channel, after sendResult: Result<Void, any Error>) {
        if case .failure(let error) = sendResult { return completion.fail(error) }
        channel.close(mode: .output).assumeIsolated().whenComplete { result in
            if case .failure(let error) = result { self.completion.fail(error) } else { self.closedAt = .now() }
        }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event as? ChannelEvent == .inputClosed { handlePeerClose() }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // Many receivers close without a close_notify of their own.
        if (error as? TLSError)?.code == .truncated { handlePeerClose() } else { completion.fail(error) }
    }

    private func handlePeerClose() {
        if let closedAt, .now() - closedAt <= closeTimeout { return completion.succeed() }
        let when = closedAt == nil ? "before the node did" : "seconds after the node did"
        completion.fail(
            CommandFailure("it closed the connection \(when); if it is a proxy, check the server behind it"))
    }
}
