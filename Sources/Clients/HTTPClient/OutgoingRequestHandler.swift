internal import Crypto
internal import NIOCore
internal import NIOHTTP1
internal import NIOTLS
internal import TLS

/// A request and the promise for its response.
struct OutgoingRequest: Sendable {
    let head: HTTPRequestHead
    let body: ByteBuffer
    let responsePromise: EventLoopPromise<ClientResponse>
    /// Overrides the connection's response timeout.
    var timeout: TimeAmount?
    /// Whether an interim response restarts the timeout.
    var acceptsHeartbeats = false
}

/// The client side of an HTTP connection, placed after the TLS and HTTP handlers. Handles one request at a time.
///
/// Completes every promise that it is given. Confined to the channel's event loop.
final class OutgoingRequestHandler: ChannelDuplexHandler {
    typealias InboundIn = NIOHTTPClientResponseFull
    typealias OutboundIn = OutgoingRequest
    typealias OutboundOut = HTTPClientRequestPart

    private enum State {
        case connecting(EventLoopPromise<Void>)
        case idle
        case awaitingResponse(EventLoopPromise<ClientResponse>, deadline: Scheduled<Void>)
        case ended(any Error)
    }

    private var state: State
    private let responseTimeout: TimeAmount
    /// The current request's timeout, if it accepts heartbeats.
    private var heartbeatTimeout: TimeAmount?

    /// - Parameter ready: Completed when the TLS handshake succeeds or fails. Nil for a connection without TLS.
    init(ready: EventLoopPromise<Void>?, responseTimeout: TimeAmount) {
        state = ready.map(State.connecting) ?? .idle
        self.responseTimeout = responseTimeout
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case .handshakeCompleted? = event as? TLSUserEvent, case .connecting(let ready) = state {
            state = .idle
            ready.succeed()
        }
        if event is InterimResponseEvent, let heartbeatTimeout, case .awaitingResponse(let answer, let deadline) = state
        {
            deadline.cancel()
            awaitResponse(answer, timeout: heartbeatTimeout, context)
        }
        context.fireUserInboundEventTriggered(event)
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        let request = unwrapOutboundIn(data)
        guard case .idle = state else {
            request.body.wipe()
            if case .ended(let error) = state {
                promise?.fail(error)
            } else {
                promise?.fail(ChannelError.operationUnsupported)
            }
            return
        }
        let timeout = request.timeout ?? responseTimeout
        heartbeatTimeout = request.acceptsHeartbeats ? timeout : nil
        awaitResponse(request.responsePromise, timeout: timeout, context)
        context.write(wrapOutboundOut(.head(request.head)), promise: nil)
        context.write(wrapOutboundOut(.body(.byteBuffer(request.body))), promise: nil)
        context.write(wrapOutboundOut(.end(nil)), promise: promise)
    }

    private func awaitResponse(
        _ answer: EventLoopPromise<ClientResponse>, timeout: TimeAmount, _ context: ChannelHandlerContext
    ) {
        let deadline = context.eventLoop.assumeIsolated().scheduleTask(in: timeout) {
            self.closeWithError(context, ResponseTimeoutError())
        }
        state = .awaitingResponse(answer, deadline: deadline)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let response = unwrapInboundIn(data)
        let received = response.body ?? ByteBuffer()
        let body = SecretBytes(copying: received.readableBytesSpan)
        // Safe to wipe, since the aggregator has released the buffer.
        received.wipe()
        guard case .awaitingResponse(let answer, let deadline) = state else {
            return closeWithError(context, ChannelError.operationUnsupported)
        }
        deadline.cancel()
        state = .idle
        // Close before the caller resumes and sends its next request on this connection. The server may wait for this
        // side to close first.
        if !response.head.isKeepAlive { closeWithError(context, ChannelError.eof) }
        let status = Int(response.head.status.code)
        let headers = response.head.headers
        answer.succeed(
            ClientResponse(
                status: status, body: body, location: headers.first(name: "location"),
                retryAfter: headers.first(name: "retry-after"),
                entityTag: headers.first(name: "etag"), contentRange: headers.first(name: "content-range"),
                answeringRegion: headers.first(name: "x-conclave-region")))
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { closeWithError(context, error) }

    func channelInactive(context: ChannelHandlerContext) {
        closeWithError(context, ChannelError.eof)
        context.fireChannelInactive()
    }

    func handlerRemoved(context: ChannelHandlerContext) { closeWithError(context, ChannelError.eof) }

    private func closeWithError(_ context: ChannelHandlerContext, _ error: any Error) {
        let previousState = state
        if case .ended = previousState { return }
        state = .ended(error)
        switch previousState {
        case .connecting(let ready): ready.fail(error)
        case .awaitingResponse(let answer, let deadline):
            deadline.cancel()
            answer.fail(error)
        case .idle, .ended: break
        }
        context.close(promise: nil)
    }
}

@available(*, unavailable)
extension OutgoingRequestHandler: Sendable {}

package struct ResponseTimeoutError: Error, CustomStringConvertible {
    package let description = "it took too long"

    package init() {}
}
