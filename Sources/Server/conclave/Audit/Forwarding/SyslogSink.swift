internal import AuditTrail
internal import Gateway
internal import NIOCore
internal import NIOPosix
internal import OpenSSL
internal import SecretStore

/// Syslog (RFC 5424) over TLS (RFC 5425).
///
/// Syslog confirms nothing. But a receiver closes its side when it has read the sender's close_notify (RFC 5425, section 4.4), and so all before it.
/// So each batch has a connection of its own.
struct SyslogSink: AuditSink {
    private static let patience = TimeAmount.seconds(20)
    /// Facility 13 (log audit), severity 6 (informational).
    private static let priority = 13 * 8 + 6

    let name = "syslog"
    let address: NodeAddress
    let authoritiesFile: String?

    func deliver(_ events: [CloudTrailEvent]) async throws {
        let context = try TLSContext.apiClient(trusting: try authoritiesFile.map { try TextFile.readPEM($0) })
        let connecting = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton).connect(host: address.host, port: Int(address.port))
        let text = events.map { "<\(Self.priority)>1 \($0.time) node-\($0.entry.node) conclave - \($0.name.prefix(32)) - \($0.json)" }
            .map { "\($0.utf8.count) \($0)" }.joined()
        try await connecting.flatMap { channel in
            let done = channel.eventLoop.makePromise(of: Void.self)
            let deadline = channel.eventLoop.scheduleTask(in: Self.patience) { done.fail(NoAnswerInTime()) }
            do {
                try channel.pipeline.syncOperations.addHandler(Farewell(done))
                try channel.pipeline.syncOperations.addHandler(
                    TLSHandler(session: try context.makeClientSession(to: .host(address.host))), position: .first)
            } catch {
                channel.close(promise: nil)
                done.fail(error)
                return done.futureResult
            }
            let sent = channel.writeAndFlush(ByteBuffer(string: text)).flatMap { channel.close(mode: .output) }
            return done.futureResult.always { _ in
                deadline.cancel()
                channel.close(promise: nil)
            }.flatMap { sent }
        }.get()
    }
}

/// Tells how the other side ends the connection. One that leaves bytes unread resets it.
private final class Farewell: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let done: EventLoopPromise<Void>

    init(_ done: EventLoopPromise<Void>) { self.done = done }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event as? ChannelEvent == .inputClosed { done.succeed() }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // Many receivers close without a close_notify of their own.
        if (error as? TLSError)?.code == .truncated { done.succeed() } else { done.fail(error) }
    }
}
