internal import CommandLine
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix

/// Listens on a loopback port for the browser redirect that carries the authorization code (RFC 8252, section 7.3).
struct CallbackServer {
    fileprivate static let path = "/oauth/callback"
    private static let timeoutMinutes: Int64 = 10

    let channel: any Channel
    private let promise: EventLoopPromise<AuthorizationResponse>
    /// The redirect URL. It is stored, since redeeming the code needs it after the channel has closed and lost its
    /// address.
    let url: String

    private init(channel: any Channel, promise: EventLoopPromise<AuthorizationResponse>) {
        self.channel = channel
        self.promise = promise
        url = "http://127.0.0.1:\(channel.localAddress?.port ?? 0)\(Self.path)"
    }

    static func start(state: String) async throws(CommandFailure) -> CallbackServer {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let promise = loop.makePromise(of: AuthorizationResponse.self)
        let bootstrap = ServerBootstrap(group: loop).childChannelInitializer { channel in
            channel.eventLoop.makeCompletedFuture {
                try channel.pipeline.syncOperations.configureHTTPServerPipeline()
                try channel.pipeline.syncOperations.addHandler(CallbackHandler(state: state, promise: promise))
            }
        }
        do {
            return CallbackServer(channel: try await bootstrap.bind(host: "127.0.0.1", port: 0).get(), promise: promise)
        } catch {
            promise.fail(error)
            throw CommandFailure(
                description: "cannot listen on 127.0.0.1 for the browser; run the command again with --remote")
        }
    }

    /// Waits for the browser's redirect, then closes the port.
    func waitForRedirect() async throws -> AuthorizationResponse {
        let timer = channel.eventLoop.scheduleTask(in: .minutes(Self.timeoutMinutes)) { [promise] in
            promise.fail(
                CommandFailure(
                    description: "nobody signed in within \(Self.timeoutMinutes) minutes; run the command again"))
        }
        defer {
            timer.cancel()
            channel.close(promise: nil)
        }
        return try await promise.futureResult.get()
    }
}

/// Answers one request. Any program or web page can reach the port, so only a request with the right `state` ends the
/// wait.
private final class CallbackHandler: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundOut = HTTPServerResponsePart

    private let state: String
    private let promise: EventLoopPromise<AuthorizationResponse>

    init(state: String, promise: EventLoopPromise<AuthorizationResponse>) {
        self.state = state
        self.promise = promise
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard case .head(let request) = unwrapInboundIn(data) else { return }
        let prefix = CallbackServer.path + "?"
        let isCallback = request.method == .GET && request.uri.hasPrefix(prefix)
        let answer = isCallback ? AuthorizationResponse(query: request.uri.dropFirst(prefix.count), state: state) : nil
        let text =
            answer == nil
            ? "This is not the answer to the sign-in that is waiting. Use the address that your terminal shows.\n"
            : "You can close this tab, and return to your terminal.\n"
        let headers: HTTPHeaders = [
            "content-type": "text/plain; charset=utf-8", "content-length": "\(text.utf8.count)",
            "cache-control": "no-store", "connection": "close",
        ]
        let head = HTTPResponseHead(version: .http1_1, status: answer == nil ? .badRequest : .ok, headers: headers)
        context.write(wrapOutboundOut(.head(head)), promise: nil)
        context.write(wrapOutboundOut(.body(.byteBuffer(ByteBuffer(string: text)))), promise: nil)
        context.writeAndFlush(wrapOutboundOut(.end(nil))).whenComplete { [channel = context.channel, promise] _ in
            channel.close(promise: nil)
            if let answer { promise.succeed(answer) }
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
}
