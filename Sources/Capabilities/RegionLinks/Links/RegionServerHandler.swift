internal import ByteCodec
internal import ClusterIdentity
internal import NIOCore
internal import TLS

/// The server side of a connection between regions: handles one request at a time. Follows a `TLSHandler` whose
/// handshake is complete. Confined to the channel's event loop.
final class RegionServerHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer
    /// Handles a request and wipes its body. Returning nil closes the connection.
    typealias RequestCallback = @Sendable (RegionFrame) async -> RegionFrame?

    private let respond: RequestCallback
    private let idleTimeout: TimeAmount
    private var assembler: RegionFrameAssembler
    private var idleTimer: Scheduled<Void>?
    private var responseTask: Task<Void, Never>?

    /// - Parameter idleTimeout: How long to wait for the next request.
    init(frameBytesMax: Int, idleTimeout: TimeAmount, respond: @escaping RequestCallback) {
        assembler = RegionFrameAssembler(byteCountMax: frameBytesMax)
        self.idleTimeout = idleTimeout
        self.respond = respond
    }

    func handlerAdded(context: ChannelHandlerContext) { startIdleTimer(context) }

    func handlerRemoved(context: ChannelHandlerContext) { cancelPendingWork() }

    func channelInactive(context: ChannelHandlerContext) {
        cancelPendingWork()
        context.fireChannelInactive()
    }

    /// Just closes the connection: a broken one cannot carry a response, and TLS sends its own alerts.
    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

    private func startIdleTimer(_ context: ChannelHandlerContext) {
        idleTimer = context.eventLoop.assumeIsolated().scheduleTask(in: idleTimeout) { context.close(promise: nil) }
    }

    private func cancelPendingWork() {
        idleTimer?.cancel()
        idleTimer = nil
        responseTask?.cancel()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let part = unwrapInboundIn(data)
        // Conclave nodes never pipeline requests, so data that arrives before the response is a protocol violation.
        guard responseTask == nil else {
            part.wipe()
            return context.close(promise: nil)
        }
        do throws(DecodingFailure) {
            guard let request = try assembler.append(part) else { return }
            idleTimer?.cancel()
            let loopBound = NIOLoopBound((handler: self, context: context), eventLoop: context.eventLoop)
            responseTask = Task { [respond, eventLoop = context.eventLoop] in
                let frame = await respond(request)
                eventLoop.execute { loopBound.value.handler.send(frame, loopBound.value.context) }
            }
        } catch {
            context.close(promise: nil)
        }
    }

    private func send(_ frame: RegionFrame?, _ context: ChannelHandlerContext) {
        responseTask = nil
        guard let frame, context.channel.isActive else {
            frame?.body.wipe()
            return context.close(promise: nil)
        }
        context.writeAndFlush(wrapOutboundOut(frame.encode()), promise: nil)
        startIdleTimer(context)
    }
}

@available(*, unavailable)
extension RegionServerHandler: Sendable {}
