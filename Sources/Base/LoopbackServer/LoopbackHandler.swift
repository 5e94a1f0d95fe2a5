internal import NIOCore
internal import NIOHTTP1

/// Collects one request, writes its response, then closes the connection. Confined to the channel's event loop.
final class LoopbackHandler: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundOut = HTTPServerResponsePart

    private let limits: LoopbackServer.Limits
    private let onHead: (HTTPRequestHead) -> LoopbackResponse?
    private let onRequest: (LoopbackRequest) -> LoopbackResponse?
    /// The request that is being collected.
    private var request: LoopbackRequest?
    private var hasReceivedHead = false
    private var deadline: Scheduled<Void>?

    init(
        limits: LoopbackServer.Limits, onHead: @escaping (HTTPRequestHead) -> LoopbackResponse?,
        onRequest: @escaping (LoopbackRequest) -> LoopbackResponse?
    ) {
        self.limits = limits
        self.onHead = onHead
        self.onRequest = onRequest
    }

    func handlerAdded(context: ChannelHandlerContext) {
        guard let timeout = limits.timeout else { return }
        deadline = context.eventLoop.assumeIsolated().scheduleTask(in: timeout) { context.close(promise: nil) }
    }

    func handlerRemoved(context: ChannelHandlerContext) { deadline?.cancel() }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head):
            guard !hasReceivedHead else { return }
            hasReceivedHead = true
            if let response = onHead(head) { return send(response, context) }
            request = LoopbackRequest(head: head)
            if limits.bodyByteCountMax != nil, head.headers.contains(name: "expect") {
                context.writeAndFlush(
                    wrapOutboundOut(.head(HTTPResponseHead(version: .http1_1, status: .continue))), promise: nil)
            }
        case .body(let part):
            guard let byteCountMax = limits.bodyByteCountMax else { return }
            request?.body += part.readableBytesView
            if let byteCount = request?.body.count, byteCount > byteCountMax { respond(context) }
        case .end(let trailers):
            request?.trailers = trailers
            respond(context)
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

    private func respond(_ context: ChannelHandlerContext) {
        if let request = request.take(), let response = onRequest(request) { send(response, context) }
    }

    private func send(_ response: LoopbackResponse, _ context: ChannelHandlerContext) {
        context.write(wrapOutboundOut(.head(response.head)), promise: nil)
        context.write(wrapOutboundOut(.body(.byteBuffer(response.body))), promise: nil)
        context.writeAndFlush(wrapOutboundOut(.end(nil))).assumeIsolated().whenComplete { _ in
            context.close(promise: nil)
            response.completion()
        }
    }
}
