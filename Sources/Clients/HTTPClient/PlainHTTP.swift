package import Encodings
package import NIOCore
package import NIOHTTP1
internal import NIOPosix

/// HTTP without TLS or proxies, for a container's credentials endpoint.
package enum PlainHTTP {
    /// Sends one request without a body, on a connection of its own.
    ///
    /// - Parameter address: An IP address, or `localhost`.
    package static func send(
        _ head: HTTPRequestHead, to address: NodeAddress, timeout: TimeAmount, responseByteCountMax: Int
    ) async throws -> ClientResponse {
        let socket = try SocketAddress(
            ipAddress: address.host.lowercased() == "localhost" ? "127.0.0.1" : address.host, port: Int(address.port))
        let bootstrap = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton).connectTimeout(timeout)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    let pipeline = channel.pipeline.syncOperations
                    try pipeline.addHTTPClientHandlers()
                    try pipeline.addHandler(
                        NIOHTTPClientResponseAggregator(maxContentLength: responseByteCountMax))
                    try pipeline.addHandler(OutgoingRequestHandler(ready: nil, responseTimeout: timeout))
                }
            }
        let channel = try await bootstrap.connect(to: socket).get()
        defer { channel.close(promise: nil) }
        let answer = channel.eventLoop.makePromise(of: ClientResponse.self)
        channel.writeAndFlush(OutgoingRequest(head: head, body: ByteBuffer(), responsePromise: answer)).whenFailure {
            answer.fail($0)
        }
        return try await answer.futureResult.get()
    }
}
