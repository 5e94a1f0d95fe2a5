internal import CommandLine
internal import LoopbackServer
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix

/// Listens on a loopback port for the browser redirect that carries the authorization code (RFC 8252, section 7.3).
struct CallbackServer {
    private static let path = "/oauth/callback"
    private static let timeoutMinutes: Int64 = 10

    let channel: any Channel
    private let promise: EventLoopPromise<AuthorizationResponse>
    /// The redirect URL. It is stored, since redeeming the code needs it after the channel has closed and lost its
    /// address.
    let url: String

    static func start(state: String) async throws(CommandFailure) -> CallbackServer {
        let promise = MultiThreadedEventLoopGroup.singleton.next().makePromise(of: AuthorizationResponse.self)
        do {
            let server = try await LoopbackServer.start(onHead: { respond(to: $0, state: state, promise: promise) })
            return CallbackServer(
                channel: server.channel, promise: promise, url: "http://127.0.0.1:\(server.port)\(path)")
        } catch {
            promise.fail(error)
            throw CommandFailure("cannot listen on 127.0.0.1 for the browser; run the command again with --remote")
        }
    }

    /// Waits for the browser's redirect, then closes the port.
    func waitForRedirect() async throws -> AuthorizationResponse {
        let timer = channel.eventLoop.scheduleTask(in: .minutes(Self.timeoutMinutes)) { [promise] in
            promise.fail(
                CommandFailure("nobody signed in within \(Self.timeoutMinutes) minutes; run the command again"))
        }
        defer {
            timer.cancel()
            channel.close(promise: nil)
        }
        return try await promise.futureResult.get()
    }

    /// Any program or web page can reach the port, so only a request with the right `state` ends the wait.
    private static func respond(
        to request: HTTPRequestHead, state: String, promise: EventLoopPromise<AuthorizationResponse>
    ) -> LoopbackResponse {
        let prefix = path + "?"
        let isCallback = request.method == .GET && request.uri.hasPrefix(prefix)
        let answer = isCallback ? AuthorizationResponse(query: request.uri.dropFirst(prefix.count), state: state) : nil
        let text =
            answer == nil
            ? "This is not the answer to the sign-in that is waiting. Use the address that your terminal shows.\n"
            : "You can close this tab, and return to your terminal.\n"
        return LoopbackResponse(
            answer == nil ? .badRequest : .ok, contentType: "text/plain; charset=utf-8", body: ByteBuffer(string: text)
        ) {
            if let answer { promise.succeed(answer) }
        }
    }
}
