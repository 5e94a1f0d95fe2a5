internal import CommandLine
package import Crypto
internal import Encodings
package import NIOCore
package import NIOHTTP1
internal import NIOPosix
package import TLS

/// One HTTPS connection to the cluster's API or another server, for sequential requests. Thread-safe.
package struct HTTPSConnection: Sendable {
    private static let connectTimeout = TimeAmount.seconds(5)
    /// The default response size limit. Exceeds the largest value with every character escaped.
    package static let responseByteCountDefault = 1 << 20

    package let endpoint: APIEndpoint
    package let openedAt = NIODeadline.now()
    private let channel: any Channel
    /// The address of the endpoint's name that the channel leads to; nil behind a proxy.
    private let serverAddress: SocketAddress?
    /// Overrides the timeout that the connection was opened with.
    package var responseTimeout: TimeAmount?
    /// Whether requests ask a node for heartbeats, each of which restarts the response timeout.
    package var acceptsHeartbeats = false

    package var isOpen: Bool { channel.isActive }

    /// - Parameter caFile: The file of trusted CAs. Reread for each connection, since it may have been replaced.
    /// - Parameter responseTimeout: The default is longer than the time a node spends trying to reach the other nodes.
    /// - Throws: ``ClientFailure`` if the connection fails or the server's identity cannot be verified.
    package static func open(
        _ endpoint: APIEndpoint, caFile: String?, responseTimeout: TimeAmount = .seconds(20)
    ) async throws(ClientFailure) -> HTTPSConnection {
        try await open(endpoint, tls: ClientTLS(caPath: caFile), responseTimeout: responseTimeout)
    }

    /// - Parameter dnsPolicy: If set, a direct connection fails when the endpoint's name moves to
    ///   another address.
    package static func open(
        _ endpoint: APIEndpoint, tls: ClientTLS, responseTimeout: TimeAmount = .seconds(20),
        responseByteCountMax: Int = responseByteCountDefault, dnsPolicy: DNSChangePolicy? = nil
    ) async throws(ClientFailure) -> HTTPSConnection {
        let context = try tls.context()
        return try await open(
            endpoint, dialing: endpoint.address.host, context: context, advice: tls.unknownCAAdvice,
            responseTimeout: responseTimeout,
            responseByteCountMax: responseByteCountMax, dnsPolicy: dnsPolicy)
    }

    /// - Parameter host: The endpoint's host name or one of its IP addresses. A proxy is given exactly this value, so
    ///   it cannot choose a different address than the caller has checked.
    package static func open(
        _ endpoint: APIEndpoint, dialing host: String, context: TLSContext, advice: String = ClientTLS.clusterAdvice,
        responseTimeout: TimeAmount,
        responseByteCountMax: Int = responseByteCountDefault, dnsPolicy: DNSChangePolicy? = nil
    ) async throws(ClientFailure) -> HTTPSConnection {
        let proxy = OutgoingProxy.choose(
            for: endpoint.address, dialing: host, environmentValue: EnvironmentVariables.text)
        do {
            return try await handshake(
                endpoint, dialing: host, through: try proxy?.mapError { ClientFailure($0.reason) }.get(),
                context: context, responseTimeout: responseTimeout, responseByteCountMax: responseByteCountMax,
                dnsPolicy: dnsPolicy)
        } catch {
            guard let proxy else { throw ClientFailure(error, at: endpoint, advice: advice) }
            throw ClientFailure(error, at: endpoint, throughProxyAt: try? proxy.get().address, advice: advice)
        }
    }

    /// Returns the proxy's failure if `NO_PROXY` would cure it: the server completes a TLS handshake directly, but not
    /// through the proxy. Sends no request.
    package static func proxyFailure(reaching endpoint: APIEndpoint, tls: ClientTLS) async -> ClientFailure? {
        guard endpoint.usesProxy, let context = try? tls.context() else { return nil }
        do throws(ClientFailure) {
            try await HTTPSConnection.open(endpoint, tls: tls).close()
            return nil
        } catch {
            let direct = try? await handshake(
                endpoint, dialing: endpoint.address.host, through: nil, context: context, responseTimeout: .seconds(5),
                responseByteCountMax: responseByteCountDefault)
            await direct?.close()
            return direct == nil ? nil : error
        }
    }

    private static func handshake(
        _ endpoint: APIEndpoint, dialing host: String, through proxy: OutgoingProxy?, context: TLSContext,
        responseTimeout: TimeAmount, responseByteCountMax: Int, dnsPolicy: DNSChangePolicy? = nil
    ) async throws -> HTTPSConnection {
        let address = endpoint.address
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let handshakeDone = loop.makePromise(of: Void.self)
        var serverAddress: SocketAddress?
        do {
            // Add the handlers in the same event loop tick as the connect, before any data from the server is read.
            let (channel, peer) = try await dial(
                host, port: address.port, through: proxy, dnsPolicy: dnsPolicy, on: loop
            ).flatMapThrowing { channel in
                let pipeline = channel.pipeline.syncOperations
                try pipeline.addHandlers(
                    HTTPRequestEncoder(),
                    ByteToMessageHandler(HTTPResponseDecoder(informationalResponseStrategy: .forward)),
                    NIOHTTPRequestHeadersValidator(), InterimResponseHandler())
                try pipeline.addHandler(NIOHTTPClientResponseAggregator(maxContentLength: responseByteCountMax))
                try pipeline.addHandler(
                    OutgoingRequestHandler(ready: handshakeDone, responseTimeout: responseTimeout))
                // TLS is added last because that starts the handshake, but sits before the HTTP handlers in the
                // pipeline.
                let tls = TLSHandler(session: try context.makeClientSession(to: .host(address.host)))
                try pipeline.addHandler(tls, position: .before(try pipeline.handler(type: HTTPRequestEncoder.self)))
                return (channel, channel.remoteAddress)
            }.get()
            if proxy == nil { serverAddress = peer }
            try await handshakeDone.futureResult.get()
            return HTTPSConnection(endpoint: endpoint, channel: channel, serverAddress: serverAddress)
        } catch {
            FailedAddresses.record(serverAddress, of: address.host, port: address.port)
            // If the connection failed, no handler exists to complete the promise.
            handshakeDone.fail(error)
            throw error
        }
    }

    /// Opens a channel to the host, directly or through a proxy tunnel.
    private static func dial(
        _ host: String, port: UInt16, through proxy: OutgoingProxy?, dnsPolicy: DNSChangePolicy?,
        on loop: any EventLoop
    ) throws -> EventLoopFuture<any Channel> {
        let bootstrap = ClientBootstrap(group: loop).connectTimeout(connectTimeout).channelOption(
            .tcpOption(.tcp_nodelay), value: 1)
        guard let proxy else {
            return bootstrap.channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    if let dnsPolicy, let handler = DNSChangeHandler(host: host, policy: dnsPolicy) {
                        try channel.pipeline.syncOperations.addHandler(handler)
                    }
                }
            }.connect(lookingUp: host, port: Int(port))
        }
        guard let target = NodeAddress(host: host, port: port) else {
            throw ClientFailure("no proxy can be asked for the address \(host)")
        }
        // Verify the proxy against the system's CAs, as curl does. The server's CAs do not apply to it.
        let context = proxy.hasTLS ? try TLSContext.apiClient(trusting: nil) : nil
        return bootstrap.connect(lookingUp: proxy.address.host, port: Int(proxy.address.port)).flatMap { channel in
            let tunnelOpened = loop.makePromise(of: Void.self)
            do {
                let tunnel = TunnelHandler(to: target, through: proxy, openPromise: tunnelOpened)
                try channel.pipeline.syncOperations.addHandler(tunnel)
                if let session = try context?.makeClientSession(to: .host(proxy.address.host)) {
                    try channel.pipeline.syncOperations.addHandler(TLSHandler(session: session), position: .first)
                }
                tunnel.start(on: channel)
            } catch { tunnelOpened.fail(error) }
            return tunnelOpened.futureResult.map { channel }.flatMapErrorThrowing { error in
                channel.close(promise: nil)
                guard let reason = ClientFailure.certificateError(in: error) else { throw error }
                throw ClientFailure(
                    "the proxy's own certificate is not trusted (\(reason)); add its authority to the system's")
            }
        }
    }

    /// - Parameter body: Wiped after sending, so its storage must not be shared.
    package func post(_ uri: String = "/", headers: [(name: String, value: String)], body: ByteBuffer)
        async throws(ClientFailure) -> ClientResponse
    {
        try await send(.POST, uri, headers: headers, body: body)
    }

    /// Posts to a server whose status confirms the delivery. The response may have only the start of its body, since a
    /// body that is long, slow or truncated is no failure here.
    ///
    /// - Parameter body: Wiped after sending, so its storage must not be shared.
    package func postAndClose(_ uri: String, headers: [(name: String, value: String)], body: ByteBuffer)
        async throws(ClientFailure) -> ClientResponse
    {
        // This fails only on a closed channel, which the request then reports.
        try? await channel.eventLoop.submit { [channel] in
            let pipeline = channel.pipeline.syncOperations
            let aggregator = try pipeline.handler(type: NIOHTTPClientResponseAggregator.self)
            try pipeline.addHandler(BodyPrefixHandler(), position: .before(aggregator))
        }.get()
        defer { channel.close(promise: nil) }
        return try await post(uri, headers: headers, body: body)
    }

    /// - Parameter uri: Percent-encoded.
    package func get(_ uri: String, headers: [(name: String, value: String)]) async throws(ClientFailure)
        -> ClientResponse
    {
        try await send(.GET, uri, headers: headers, body: ByteBuffer())
    }

    package func send(
        _ method: HTTPMethod, _ uri: String, headers: [(name: String, value: String)], body: ByteBuffer
    ) async throws(ClientFailure) -> ClientResponse {
        var head = HTTPRequestHead(version: .http1_1, method: method, uri: uri)
        for (name, value) in headers { head.headers.add(name: name, value: value) }
        head.headers.add(name: "content-length", value: "\(body.readableBytes)")
        // This header is never signed, since a proxy removes it.
        if acceptsHeartbeats { head.headers.add(name: "connection", value: "conclave-heartbeat") }
        let responsePromise = channel.eventLoop.makePromise(of: ClientResponse.self)
        let request = OutgoingRequest(
            head: head, body: body, responsePromise: responsePromise, timeout: responseTimeout,
            acceptsHeartbeats: acceptsHeartbeats)
        channel.writeAndFlush(request).whenFailure { responsePromise.fail($0) }
        do {
            let response = try await withTaskCancellationHandler {
                try await responsePromise.futureResult.get()
            } onCancel: {
                channel.close(promise: nil)
            }
            if response.status >= 500 { recordFailure() }
            return response
        } catch {
            if !Task.isCancelled { recordFailure() }
            throw ClientFailure(error, at: endpoint)
        }
    }

    private func recordFailure() {
        FailedAddresses.record(serverAddress, of: endpoint.address.host, port: endpoint.address.port)
    }

    package func close() async {
        // The channel may already be closed.
        try? await channel.close()
    }
}

/// An HTTP response from the cluster or another server.
package struct ClientResponse: Sendable {
    package let status: Int
    package let body: SecretBytes
    package var location: String?
    package var retryAfter: String?
    package var entityTag: String?
    package var contentRange: String?
    /// The region that has answered, if it did so for another one.
    package var answeringRegion: String?
    /// The client's own explanation of an error response.
    package var advice: String?
}
