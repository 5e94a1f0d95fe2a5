internal import Encodings
internal import NIOCore

/// Requests a tunnel from a proxy (CONNECT, RFC 9110 section 9.3.6), then forwards all data. Confined to the channel's
/// event loop.
final class TunnelHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private static let timeout = TimeAmount.seconds(10)
    private static let headByteCountMax = 65_536

    private let request: String
    private let hasCredentials: Bool
    /// Completed when the tunnel opens or fails, and nil from then on.
    private var openPromise: EventLoopPromise<Void>?
    private var timeoutTask: Scheduled<Void>?
    private var responseHead: [UInt8] = []

    init(to target: NodeAddress, through proxy: OutgoingProxy, openPromise: EventLoopPromise<Void>) {
        let authorization = proxy.authorization.map { "Proxy-Authorization: \($0)\r\n" } ?? ""
        request = "CONNECT \(target) HTTP/1.1\r\nHost: \(target)\r\n\(authorization)\r\n"
        hasCredentials = proxy.authorization != nil
        self.openPromise = openPromise
    }

    /// Sends the CONNECT request. The channel must be active, with TLS to the proxy already in place if the proxy uses
    /// it.
    func start(on channel: any Channel) {
        timeoutTask = channel.eventLoop.assumeIsolated().scheduleTask(in: Self.timeout) {
            self.finish(.failure(ResponseTimeoutError()))
        }
        channel.writeAndFlush(ByteBuffer(string: request), promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard openPromise != nil else { return context.fireChannelRead(data) }
        // No data follows the headers of a successful response, since in TLS the client sends first.
        responseHead += unwrapInboundIn(data).readableBytesView.filter { $0 != UInt8(ascii: "\r") }
        let text = String(decoding: responseHead, as: UTF8.self)
        guard text.hasPrefix("HTTP/1.") || "HTTP/1.".hasPrefix(text), responseHead.count <= Self.headByteCountMax else {
            return fail(nil)
        }
        guard text.contains("\n\n") else { return }
        let status = text.split(maxSplits: 2, whereSeparator: \.isWhitespace).dropFirst().first.flatMap { Int($0) }
        if let status, (200..<300).contains(status) { finish(.success(())) } else { fail(status) }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        finish(.failure(error))
        context.fireErrorCaught(error)
    }

    func channelInactive(context: ChannelHandlerContext) {
        finish(.failure(ClientFailure("it closed the connection")))
        context.fireChannelInactive()
    }

    /// Fails the tunnel. The proxy's response text is omitted, since it may echo the credentials.
    private func fail(_ status: Int?) {
        let reason: String =
            switch status {
            case nil: "it does not answer in HTTP"
            case 407? where hasCredentials, 401? where hasCredentials: "it refuses the user and password of HTTPS_PROXY"
            case 407?: "it wants a user and a password, as in HTTPS_PROXY=http://USER:PASSWORD@HOST:PORT"
            case let other?: "it answers CONNECT with status \(other)"
            }
        finish(.failure(ClientFailure(reason)))
    }

    private func finish(_ result: Result<Void, any Error>) {
        timeoutTask?.cancel()
        let promise = openPromise
        openPromise = nil
        timeoutTask = nil
        responseHead = []
        promise?.completeWith(result)
    }
}

@available(*, unavailable)
extension TunnelHandler: Sendable {}
