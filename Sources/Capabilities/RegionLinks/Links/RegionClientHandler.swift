internal import ByteCodec
internal import ClusterIdentity
internal import Crypto
internal import NIOCore
internal import NIOTLS
internal import TLS

/// The client side of a connection between regions: sends one request at a time and waits for its response. Confined to
/// the channel's event loop.
final class RegionClientHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    /// Fulfilled with the peer's verified certificate when the TLS handshake completes; nil afterwards.
    private var handshakePromise: EventLoopPromise<Certificate>?
    private var pendingRequest: (answer: EventLoopPromise<RegionFrame>, deadline: Scheduled<Void>)?
    private var assembler: RegionFrameAssembler
    private var context: ChannelHandlerContext?
    /// The first failure. Once it is set, no more requests can be sent.
    private var failure: RegionLinkFailure?

    init(frameBytesMax: Int, handshakePromise: EventLoopPromise<Certificate>) {
        assembler = RegionFrameAssembler(byteCountMax: frameBytesMax)
        self.handshakePromise = handshakePromise
    }

    /// Sends a request and completes with the response. The caller must wipe the response body.
    ///
    /// - Precondition: No other request is in flight.
    func send(_ request: RegionFrame, within timeout: TimeAmount, on eventLoop: any EventLoop) -> EventLoopFuture<
        RegionFrame
    > {
        precondition(pendingRequest == nil, "one request at a time")
        guard let context, failure == nil else {
            request.body.wipe()
            return eventLoop.makeFailedFuture(failure ?? .closed)
        }
        let answer = eventLoop.makePromise(of: RegionFrame.self)
        let deadline = eventLoop.assumeIsolated().scheduleTask(in: timeout) { self.fail(.timedOut) }
        pendingRequest = (answer, deadline)
        context.writeAndFlush(wrapOutboundOut(request.encode()), promise: nil)
        return answer.futureResult
    }

    func fail(_ reason: RegionLinkFailure) {
        failure = failure ?? reason
        handshakePromise?.fail(reason)
        handshakePromise = nil
        pendingRequest?.deadline.cancel()
        pendingRequest?.answer.fail(reason)
        pendingRequest = nil
        context?.close(promise: nil)
    }

    // MARK: The channel's events

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        if !context.channel.isActive { fail(.unreachable) }
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        fail(.closed)
        self.context = nil
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case .handshakeCompleted? = event as? TLSUserEvent {
            // The `TLSHandler` precedes this handler and has already verified the certificate.
            guard
                let certificate = try? context.pipeline.syncOperations.handler(type: TLSHandler.self).session
                    .peerCertificate
            else {
                return fail(.notANode)
            }
            handshakePromise?.succeed(certificate)
            handshakePromise = nil
        }
        context.fireUserInboundEventTriggered(event)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        do throws(DecodingFailure) {
            guard let frame = try assembler.append(unwrapInboundIn(data)) else { return }
            guard let pendingRequest else {
                frame.body.wipe()
                return fail(.malformed)
            }
            self.pendingRequest = nil
            pendingRequest.deadline.cancel()
            pendingRequest.answer.succeed(frame)
        } catch {
            fail(.malformed)
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        fail(RegionLinkFailure(error, isHandshakeComplete: handshakePromise == nil))
    }

    func channelInactive(context: ChannelHandlerContext) {
        fail(.closed)
        context.fireChannelInactive()
    }
}

@available(*, unavailable)
extension RegionClientHandler: Sendable {}
