internal import AWSClient
internal import Logging
internal import NIOCore
internal import NIOHTTP1
internal import Synchronization
internal import TLS
internal import Telemetry

/// Handles one connection to the credentials endpoint: one request, one response, then close. Confined to the channel's
/// event loop.
final class CredentialsHandler: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundOut = HTTPServerResponsePart

    /// The timeout for the whole connection. SDKs wait at most two seconds.
    private static let timeout = TimeAmount.seconds(10)

    private let authorizer: CredentialsAuthorizer
    private let refusalLog: RefusalLog
    private var head: HTTPRequestHead?
    private var deadline: Scheduled<Void>?

    init(authorizer: CredentialsAuthorizer, refusalLog: RefusalLog) {
        self.authorizer = authorizer
        self.refusalLog = refusalLog
    }

    func handlerAdded(context: ChannelHandlerContext) {
        deadline = context.eventLoop.assumeIsolated().scheduleTask(in: Self.timeout) { context.close(promise: nil) }
    }

    func handlerRemoved(context: ChannelHandlerContext) { deadline?.cancel() }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head): self.head = head
        // Requests have no body, so any body is ignored.
        case .body: break
        case .end:
            guard let head else { return }
            do throws(CredentialsAuthorizer.Refusal) {
                send(context, .ok, try authorizer.credentials(for: head).containerJSON(at: WallClock.seconds))
            } catch {
                refusalLog.record(error)
                send(context, error.status, error.json)
            }
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

    private func send(_ context: ChannelHandlerContext, _ status: HTTPResponseStatus, _ body: ByteBuffer) {
        let headers: HTTPHeaders = [
            "content-type": "application/json", "content-length": "\(body.readableBytes)", "cache-control": "no-store",
            "connection": "close",
        ]
        context.write(
            wrapOutboundOut(.head(HTTPResponseHead(version: .http1_1, status: status, headers: headers))), promise: nil)
        context.write(wrapOutboundOut(.body(.byteBuffer(body))), promise: nil)
        let sent = context.eventLoop.makePromise(of: Void.self)
        sent.futureResult.assumeIsolated().whenComplete { _ in
            body.wipe()
            context.close(promise: nil)
        }
        context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: sent)
    }
}

@available(*, unavailable)
extension CredentialsHandler: Sendable {}

/// Logs refused requests, at most one line per second for each reason. Thread-safe.
final class RefusalLog: Sendable {
    private let logger: Logger
    private let limiter = Mutex(RateLimiter())

    init(_ logger: Logger) { self.logger = logger }

    func record(_ refusal: CredentialsAuthorizer.Refusal) {
        guard let suppressed = limiter.withLock({ $0.admit(refusal.code) }) else { return }
        logger.info(
            "refused to give out credentials",
            metadata: ["reason": "\(refusal.message)", "suppressed": "\(suppressed)"])
    }
}
