package import NIOCore
package import NIOHTTP1
internal import NIOPosix
internal import Synchronization

/// A plain HTTP server for programs on the same machine. Each connection carries one request.
///
/// Unlike the API's server, it accepts trailers, which Go's Lambda runtime client sends.
package struct LoopbackServer: Sendable {
    package struct Limits: Sendable {
        package var backlog: CInt = 128
        package var connections: ConnectionLimit?
        /// The timeout for a whole connection.
        package var timeout: TimeAmount?
        package var decoder = NIOHTTPDecoderLimitConfiguration()
        /// A request is passed on as soon as its body exceeds this size. If nil, bodies are discarded.
        package var bodyByteCountMax: Int?

        package init() {}
    }

    package enum ConnectionLimit: Sendable {
        /// Closes new connections immediately.
        case refuseNew(above: Int)
        /// Closes the oldest connections, and all of them when the server closes.
        case closeOldest(above: Int)
    }

    package let channel: any Channel
    package let port: Int

    /// - Parameters:
    ///   - host: A loopback address.
    ///   - port: 0 for any free port.
    ///   - onHead: Responds before the body is read, or returns nil to leave the request to `onRequest`.
    ///   - onRequest: Responds to a whole request, or returns nil to leave it waiting.
    package static func start(
        host: String = "127.0.0.1", port: Int = 0, limits: Limits = Limits(),
        onHead: @escaping @Sendable (HTTPRequestHead) -> LoopbackResponse? = { _ in nil },
        onRequest: @escaping @Sendable (LoopbackRequest) -> LoopbackResponse? = { _ in nil }
    ) async throws -> LoopbackServer {
        let connections = OpenConnections()
        let channel = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton.next())
            .serverChannelOption(.backlog, value: limits.backlog)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: port == 0 ? 0 : 1)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    if let limit = limits.connections { try connections.admit(channel, limit: limit) }
                    let pipeline = channel.pipeline.syncOperations
                    try pipeline.configureHTTPServerPipeline(
                        withEncoderConfiguration: .init(), withDecoderLimitConfiguration: limits.decoder)
                    try pipeline.addHandler(LoopbackHandler(limits: limits, onHead: onHead, onRequest: onRequest))
                }
            }
            .bind(host: host, port: port).get()
        if case .closeOldest = limits.connections {
            channel.closeFuture.whenComplete { _ in connections.close(allBut: 0) }
        }
        guard let port = channel.localAddress?.port else { throw ChannelError.unknownLocalAddress }
        return LoopbackServer(channel: channel, port: port)
    }

    /// Stops listening, without waiting for the port to close.
    package func close() { channel.close(promise: nil) }
}

/// A server's open connections, oldest first.
private final class OpenConnections: Sendable {
    private let channels = Mutex<[any Channel]>([])

    func admit(_ channel: any Channel, limit: LoopbackServer.ConnectionLimit) throws {
        try channels.withLock { channels in
            if case .refuseNew(let count) = limit, channels.count >= count { throw ChannelError.ioOnClosedChannel }
            channels.append(channel)
        }
        channel.closeFuture.whenComplete { _ in self.channels.withLock { $0.removeAll { $0 === channel } } }
        if case .closeOldest(let count) = limit { close(allBut: count) }
    }

    func close(allBut count: Int) {
        for channel in channels.withLock({ $0.dropLast(count) }) { channel.close(promise: nil) }
    }
}
