internal import Crypto
internal import NIOCore
internal import NIOHTTP1
internal import NIOTLS
internal import TLS

/// A request, and who waits for its answer.
struct Exchange: Sendable {
    let head: HTTPRequestHead
    let body: ByteBuffer
    let answer: EventLoopPromise<ClusterAnswer>
}

/// The agent's end of a connection to the cluster, behind TLS and HTTP: one request at a time.
///
/// Keeps every promise that it is given. Belongs to the channel's event loop.
final class ExchangeHandler: ChannelDuplexHandler {
    typealias InboundIn = NIOHTTPClientResponseFull
    typealias OutboundIn = Exchange
    typealias OutboundOut = HTTPClientRequestPart

    private enum State {
        case connecting(EventLoopPromise<Void>)
        case idle
        case asking(EventLoopPromise<ClusterAnswer>, deadline: Scheduled<Void>)
        case ended(any Error)
    }

    private var state: State
    private let answerTimeout: TimeAmount

    /// - Parameter ready: Kept when the server has proved its name, or cannot. Nil for a connection without TLS.
    init(ready: EventLoopPromise<Void>?, answerTimeout: TimeAmount) {
        state = ready.map(State.connecting) ?? .idle
        self.answerTimeout = answerTimeout
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case .handshakeCompleted? = event as? TLSUserEvent, case .connecting(let ready) = state {
            state = .idle
            ready.succeed()
        }
        context.fireUserInboundEventTriggered(event)
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        let exchange = unwrapOutboundIn(data)
        guard case .idle = state else {
            exchange.body.wipe()
            if case .ended(let error) = state { promise?.fail(error) } else { promise?.fail(ChannelError.operationUnsupported) }
            return
        }
        let deadline = context.eventLoop.assumeIsolated().scheduleTask(in: answerTimeout) {
            self.end(context, NoAnswerInTime())
        }
        state = .asking(exchange.answer, deadline: deadline)
        context.write(wrapOutboundOut(.head(exchange.head)), promise: nil)
        context.write(wrapOutboundOut(.body(.byteBuffer(exchange.body))), promise: nil)
        context.write(wrapOutboundOut(.end(nil)), promise: promise)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let response = unwrapInboundIn(data)
        let received = response.body ?? ByteBuffer()
        let body = SecretBytes(copying: received.readableBytesSpan)
        // The aggregator has let go of it.
        received.wipe()
        guard case .asking(let answer, let deadline) = state else { return end(context, ChannelError.operationUnsupported) }
        deadline.cancel()
        state = .idle
        // Before the caller goes on, who would send its next request here. The server may wait for this side to close first.
        if !response.head.isKeepAlive { end(context, ChannelError.eof) }
        let (status, headers) = (Int(response.head.status.code), response.head.headers)
        answer.succeed(
            ClusterAnswer(
                status: status, body: body, location: headers.first(name: "location"), retryAfter: headers.first(name: "retry-after"),
                entityTag: headers.first(name: "etag"), contentRange: headers.first(name: "content-range")))
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { end(context, error) }

    func channelInactive(context: ChannelHandlerContext) {
        end(context, ChannelError.eof)
        context.fireChannelInactive()
    }

    func handlerRemoved(context: ChannelHandlerContext) { end(context, ChannelError.eof) }

    private func end(_ context: ChannelHandlerContext, _ error: any Error) {
        let before = state
        if case .ended = before { return }
        state = .ended(error)
        switch before {
        case .connecting(let ready): ready.fail(error)
        case .asking(let answer, let deadline):
            deadline.cancel()
            answer.fail(error)
        case .idle, .ended: break
        }
        context.close(promise: nil)
    }
}

@available(*, unavailable)
extension ExchangeHandler: Sendable {}

package struct NoAnswerInTime: Error, CustomStringConvertible {
    package let description = "it took too long"

    package init() {}
}
