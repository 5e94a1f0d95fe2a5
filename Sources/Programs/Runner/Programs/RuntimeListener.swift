internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import Synchronization

/// Serves a ``RuntimeAPI`` on a port of 127.0.0.1. Does not use the gateway's HTTP server, which rejects the trailers
/// that Go's runtime client sends.
struct RuntimeListener: Sendable {
    let port: Int
    private let channel: any Channel

    static func start(_ api: RuntimeAPI) async throws -> RuntimeListener {
        let connections = Connections()
        let channel = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton.next())
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    connections.add(channel)
                    try channel.pipeline.syncOperations.configureHTTPServerPipeline()
                    try channel.pipeline.syncOperations.addHandler(Handler(api: api))
                }
            }
            .bind(host: "127.0.0.1", port: 0).get()
        channel.closeFuture.whenComplete { _ in connections.close(allBut: 0) }
        guard let port = channel.localAddress?.port else { throw ChannelError.unknownLocalAddress }
        return RuntimeListener(port: port, channel: channel)
    }

    /// Closes the listener and all its connections.
    func close() { channel.close(promise: nil) }

    /// Limits open connections by closing the oldest, so that idle ones can neither exhaust the runner's file
    /// descriptors nor lock the program out.
    private final class Connections: Sendable {
        private static let countMax = 16
        private let openChannels = Mutex<[any Channel]>([])

        func add(_ channel: any Channel) {
            openChannels.withLock { $0.append(channel) }
            channel.closeFuture.whenComplete { _ in self.openChannels.withLock { $0.removeAll { $0 === channel } } }
            close(allBut: Self.countMax)
        }

        func close(allBut count: Int) {
            for channel in openChannels.withLock({ $0.dropLast(count) }) { channel.close(promise: nil) }
        }
    }

    /// Handles one request, then closes the connection. Confined to the channel's event loop.
    private final class Handler: ChannelInboundHandler {
        typealias InboundIn = HTTPServerRequestPart
        typealias OutboundOut = HTTPServerResponsePart

        private let api: RuntimeAPI
        /// The head of the authorized request, until that request is answered.
        private var head: HTTPRequestHead?
        private var body: [UInt8] = []
        private var hasReceivedRequest = false

        init(api: RuntimeAPI) { self.api = api }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            switch unwrapInboundIn(data) {
            case .head(let head):
                guard !hasReceivedRequest else { return }
                hasReceivedRequest = true
                guard api.isAuthorized(head) else { return send(.refusal(.forbidden, "Forbidden"), context) }
                self.head = head
                if head.headers.contains(name: "expect") {
                    context.writeAndFlush(
                        wrapOutboundOut(.head(HTTPResponseHead(version: .http1_1, status: .continue))), promise: nil)
                }
            case .body(let part):
                guard head != nil else { return }
                body += part.readableBytesView
                if body.count > FunctionOutcome.payloadBytesMax { answer(context, trailers: nil) }
            case .end(let trailers): answer(context, trailers: trailers)
            }
        }

        func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

        private func answer(_ context: ChannelHandlerContext, trailers: HTTPHeaders?) {
            if let head = head.take(), let reply = api.reply(to: head, body: body, trailers: trailers) {
                send(reply, context)
            }
        }

        private func send(_ reply: RuntimeAPI.Reply, _ context: ChannelHandlerContext) {
            var headers: HTTPHeaders = [
                "Content-Type": "application/json", "Content-Length": "\(reply.body.utf8.count)", "Connection": "close",
            ]
            headers.add(contentsOf: reply.headers)
            context.write(
                wrapOutboundOut(.head(HTTPResponseHead(version: .http1_1, status: reply.status, headers: headers))),
                promise: nil)
            context.write(wrapOutboundOut(.body(.byteBuffer(ByteBuffer(string: reply.body)))), promise: nil)
            context.writeAndFlush(wrapOutboundOut(.end(nil))).assumeIsolated().whenComplete { _ in
                context.close(promise: nil)
            }
        }
    }
}
