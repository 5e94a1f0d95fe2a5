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
        /// Beyond this, a new connection evicts the oldest one without an accepted request, or else the oldest.
        package var connectionsMax = 64
        /// Whether closing the server also closes its connections.
        package var closesConnections = false
        /// The timeout for a whole connection.
        package var timeout: TimeAmount?
        package var decoder = NIOHTTPDecoderLimitConfiguration()
        /// A request is passed on as soon as its body exceeds this size. If nil, bodies are discarded.
        package var bodyByteCountMax: Int?

        package init() {}
    }

    package let channel: any Channel
    package let port: Int

    /// - Parameters:
    ///   - host: A loopback address.
    ///   - port: 0 for any free port.
    ///   - onEviction: Called when a connection is closed to make room.
    ///   - onHead: Responds before the body is read, or returns nil to leave the request to `onRequest`.
    ///   - onRequest: Responds to a whole request, or returns nil to leave it waiting.
    package static func start(
        host: String = "127.0.0.1", port: Int = 0, limits: Limits = Limits(),
        onEviction: @escaping @Sendable () -> Void = {},
        onHead: @escaping @Sendable (HTTPRequestHead) -> LoopbackResponse? = { _ in nil },
        onRequest: @escaping @Sendable (LoopbackRequest) -> LoopbackResponse? = { _ in nil }
    ) async throws -> LoopbackServer {
        let connections = OpenConnections()
        let channel = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton.next())
            .serverChannelOption(.backlog, value: limits.backlog)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: port == 0 ? 0 : 1)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    if let evicted = connections.add(channel, countMax: limits.connectionsMax) {
                        evicted.close(promise: nil)
                        onEviction()
                    }
                    func checkHead(_ head: HTTPRequestHead) -> LoopbackResponse? {
                        let response = onHead(head)
                        if response == nil { connections.markAccepted(channel) }
                        return response
                    }
                    let pipeline = channel.pipeline.syncOperations
                    try pipeline.configureHTTPServerPipeline(
                        withEncoderConfiguration: .init(), withDecoderLimitConfiguration: limits.decoder)
                    try pipeline.addHandler(LoopbackHandler(limits: limits, onHead: checkHead, onRequest: onRequest))
                }
            }
            .bind(host: host, port: port).get()
        if limits.closesConnections {
            channel.closeFuture.whenComplete { _ in connections.closeAll() }
        }
        guard let port = channel.localAddress?.port else { throw ChannelError.unknownLocalAddress }
        return LoopbackServer(channel: channel, port: port)
    }

    /// Stops listening, without waiting for the port to close.
    package func close() { channel.close(promise: nil) }
}

/// A server's open connections, oldest first.
private final class OpenConnections: Sendable {
    private let connections = Mutex<[(channel: any Channel, hasRequest: Bool)]>([])

    /// - Returns: The connection that must make room, if any.
    func add(_ channel: any Channel, countMax: Int) -> (any Channel)? {
        channel.closeFuture.whenComplete { _ in self.connections.withLock { $0.removeAll { $0.channel === channel } } }
        return connections.withLock { connections in
            defer { connections.append((channel, false)) }
            guard connections.count >= countMax else { return nil }
            return connections.remove(at: connections.firstIndex { !$0.hasRequest } ?? 0).channel
        }
    }

    func markAccepted(_ channel: any Channel) {
        connections.withLock { connections in
            if let index = connections.firstIndex(where: { $0.channel === channel }) {
                connections[index].hasRequest = true
            }
        }
    }

    func closeAll() {
        for connection in connections.withLock({ $0 }) { connection.channel.close(promise: nil) }
    }
}
