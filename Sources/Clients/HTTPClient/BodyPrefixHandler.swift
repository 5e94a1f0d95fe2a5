internal import NIOCore
internal import NIOHTTP1

/// Ends a response early if its body is long, slow or truncated, so that the caller still gets its status.
///
/// Sits before the aggregator, and handles one response. Confined to the channel's event loop.
final class BodyPrefixHandler: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart
    typealias InboundOut = HTTPClientResponsePart

    private static let byteCountMax = 16 << 10
    private static let bodyTimeout = TimeAmount.seconds(3)

    /// Non-nil from the response's head until its end.
    private var deadline: Scheduled<Void>?
    private var byteCount = 0

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(var head):
            // The aggregator would refuse a large length.
            head.headers.remove(name: "content-length")
            // The rest of the body stays unread, so the connection cannot be reused.
            head.headers.replaceOrAdd(name: "connection", value: "close")
            deadline = context.eventLoop.assumeIsolated().scheduleTask(in: Self.bodyTimeout) {
                self.endResponse(context)
            }
            context.fireChannelRead(wrapInboundOut(.head(head)))
        case .body(let buffer):
            guard deadline != nil else { return }
            byteCount += buffer.readableBytes
            context.fireChannelRead(data)
            if byteCount >= Self.byteCountMax { endResponse(context) }
        case .end: endResponse(context)
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        endResponse(context)
        context.fireErrorCaught(error)
    }

    func channelInactive(context: ChannelHandlerContext) {
        endResponse(context)
        context.fireChannelInactive()
    }

    private func endResponse(_ context: ChannelHandlerContext) {
        guard let deadline = deadline.take() else { return }
        deadline.cancel()
        context.fireChannelRead(wrapInboundOut(.end(nil)))
    }
}

@available(*, unavailable)
extension BodyPrefixHandler: Sendable {}
