internal import Glibc
package import Logging
package import NIOCore
internal import NIOPosix
package import TLS
internal import Telemetry

/// A listener that answers HTTP/1.1 requests, over TLS or in the clear (the ops listener, tests). Safe from any thread.
package final class HTTPServer: Sendable {
    /// How a server listens, and how much it takes on.
    package struct Configuration: Sendable {
        /// Address or name to listen on.
        package var host = "127.0.0.1"
        /// Port to listen on; 0 lets the system choose one.
        package var port = 0
        /// Length of the system's queue of connections that are not accepted yet. A client that finds it full tries again only after a second
        /// or more. This is the default of `net.core.somaxconn`, to which Linux limits it.
        package var backlog: Int32 = 4_096
        /// Number of event loops, each on a thread of its own, when the server makes them itself.
        package var eventLoopCount = System.coreCount
        /// Most connections that are kept open. The process needs as many file descriptors, and up to 256 more for new clients.
        package var connectionsMax = 10_000
        /// So many connections with long polls do not count against ``connectionsMax``. They need file descriptors of their own.
        package var longPollConnections = 0
        /// Most connections that are in their TLS handshake: it costs us more than them (threat model N5).
        package var handshakesMax = 1_000
        /// Most memory for requests that have not arrived as a whole, in bytes, over all connections. 10,000 of them could ask for 10 GB.
        package var inputBytesMax = 128 << 20
        /// The same for ``Upload``s, until their calls are answered: room for three of the longest.
        package var uploadBytesMax = 3 * HTTPLimits.uploadBytesMax
        /// The limit on unsent responses to clients without credentials, in bytes.
        package var anonymousOutputBytesMax = 32 << 20
        /// Whether an IP address is that of a load balancer, whose connections must start with a PROXY header. Nil if there is none.
        package var isTrustedProxy: (@Sendable (String) -> Bool)?
        /// Whether any connection may start with a PROXY header, whose content is ignored.
        package var skipsProxyHeader = false
        package var connection = HTTPConnectionConfiguration()

        package init() {}
    }

    /// Limits what the kernel buffers for a client that does not read; by default that is megabytes, which no budget counts.
    private static let socketUnsentByteCountMax = 128 << 10

    /// Where the server listens.
    package let address: SocketAddress
    /// How many connections are open.
    package var connectionCount: Int { registry.connectionCount }

    private let channel: any Channel
    private let registry: ConnectionRegistry
    private let tickers: [RepeatedTask]
    private let ownGroup: MultiThreadedEventLoopGroup?
    private let logger: Logger

    private init(
        address: SocketAddress, channel: any Channel, registry: ConnectionRegistry, tickers: [RepeatedTask],
        ownGroup: MultiThreadedEventLoopGroup?, logger: Logger
    ) {
        self.tickers = tickers
        self.address = address
        self.channel = channel
        self.registry = registry
        self.ownGroup = ownGroup
        self.logger = logger
    }

    /// Listens, and answers from then on.
    ///
    /// - Parameters:
    ///   - tls: The context for new connections; it may be replaced while the server runs. Nil for no TLS.
    ///   - group: Loops to run on. Nil makes some, which end with the server.
    /// - Throws: What the system says about the address.
    package static func start(
        _ configuration: Configuration, tls: TLSContextBox?, responder: any Responder, group: (any EventLoopGroup)? = nil, logger: Logger
    ) async throws -> HTTPServer {
        let registry = ConnectionRegistry(
            limits: ConnectionRegistry.Limits(
                connectionsMax: configuration.connectionsMax, handshakesMax: configuration.handshakesMax,
                longPollConnections: configuration.longPollConnections), listener: configuration.connection.listener)
        let budget = InputBudget(byteCountMax: configuration.inputBytesMax)
        let uploadBudget = InputBudget(byteCountMax: configuration.uploadBytesMax)
        let anonymousOutputBudget = InputBudget(byteCountMax: configuration.anonymousOutputBytesMax)
        let ownGroup = group == nil ? MultiThreadedEventLoopGroup(numberOfThreads: configuration.eventLoopCount) : nil
        let loops = group ?? ownGroup ?? MultiThreadedEventLoopGroup.singleton
        let sharedByLoop = loops.makeIterator().map { NIOLoopBoundBox.makeBoxSendingValue(SharedByLoop(logger: logger), eventLoop: $0) }
        let bootstrap = ServerBootstrap(group: loops)
            .serverChannelOption(.backlog, value: configuration.backlog)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            // Accepted sockets inherit it.
            .serverChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .serverChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    // Accepted sockets inherit it. Some sandboxes lack the option, and the server works without it.
                    try? channel.syncOptions?.setOption(.tcpOption(.init(rawValue: TCP_NOTSENT_LOWAT)), value: socketUnsentByteCountMax)
                    let gate = AcceptThrottle(connectionsMax: registry.limits.totalMax + configuration.longPollConnections)
                    try channel.pipeline.syncOperations.addHandlers(AcceptBackoffHandler(), gate, SilentConnectionDelay(registry: registry))
                }
            }
            // A client may close its direction and still read its answers.
            .childChannelOption(.allowRemoteHalfClosure, value: true)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    guard let shared = sharedByLoop.first(where: { $0.eventLoop === channel.eventLoop })?.value else {
                        preconditionFailure("a connection runs on one of the server's event loops")
                    }
                    if configuration.skipsProxyHeader { try channel.pipeline.syncOperations.addHandler(ProxyHeaderHandler()) }
                    try connect(channel, registry: registry, tls: tls, shared: shared, isTrustedProxy: configuration.isTrustedProxy) {
                        client, connection, handshakeCompleted in
                        HTTPConnectionHandler(
                            configuration: configuration.connection, responder: responder, budget: budget, uploadBudget: uploadBudget,
                            isSecured: tls != nil, client: client, timers: shared.timers, pacer: shared.pacer, arrivals: shared.arrivals,
                            waitingResponses: shared.waitingResponses, connection: connection,
                            memory: .shared, anonymousOutputBudget: anonymousOutputBudget, handshakeCompleted: handshakeCompleted)
                    }
                }
            }
        do {
            let channel = try await bootstrap.bind(host: configuration.host, port: configuration.port).get()
            guard let address = channel.localAddress else { throw ChannelError.unknownLocalAddress }
            logger.info("listening", metadata: ["address": .stringConvertible(address), "tls": "\(tls != nil)"])
            let tickers = sharedByLoop.map { shared in
                shared.eventLoop.scheduleRepeatedTask(initialDelay: .zero, delay: .nanoseconds(StallDetector.heartbeatIntervalNanoseconds)) { _ in
                    let arrivals = shared.value.arrivals
                    arrivals.tick()
                    guard !arrivals.connections.isEmpty, !responder.isHealthy else { return }
                    let now = arrivals.stalls.now()
                    for connection in arrivals.connections.values { connection.endOverdueCalls(at: now) }
                }
            }
            return HTTPServer(address: address, channel: channel, registry: registry, tickers: tickers, ownGroup: ownGroup, logger: logger)
        } catch {
            // The reason for not listening is what the caller needs to hear, not how the loops end.
            try? await ownGroup?.shutdownGracefully()
            throw error
        }
    }

    /// Sets up one accepted connection, on its loop. Throwing closes it.
    ///
    /// - Parameter makeHandler: Given the client, and what to call at the end of the TLS handshake.
    private static func connect(
        _ channel: any Channel, registry: ConnectionRegistry, tls: TLSContextBox?, shared: SharedByLoop,
        isTrustedProxy: (@Sendable (String) -> Bool)?,
        makeHandler: (DisconnectNotifier, ClientConnection, @escaping () -> Void) -> HTTPConnectionHandler
    ) throws {
        let peer = channel.remoteAddress?.addressText
        guard let number = registry.add(channel, address: peer) else { throw HTTPServerStopping() }
        channel.closeFuture.whenComplete { _ in registry.remove(number) }
        let pipeline = channel.pipeline.syncOperations
        let connection = ClientConnection(stalls: shared.arrivals.stalls, registration: (registry, number))
        let client = DisconnectNotifier { if registry.noteLongPoll(number) { connection.isOverLimit = false } }
        let handler = makeHandler(client, connection) { registry.advance(number, to: .established) }
        let isProxied = peer.flatMap { isTrustedProxy?($0) } ?? false
        if isProxied {
            try pipeline.addHandler(
                ProxyHeaderHandler { address in
                    handler.remoteAddress = address
                    registry.setAddress(address.addressText, of: number)
                })
        }
        if let tls {
            let tlsHandler = try TLSHandler(session: tls.current.makeServerSession(), timers: shared.timers, recentSessions: shared.recentSessions)
            tlsHandler.hasClientLeft = { handler.context?.channel.hasPeerClosed ?? true }
            tlsHandler.willReplyToHandshake = {
                registry.advance(number, to: .handshaking)
                handler.willReplyToHandshake()
            }
            if !isProxied { tlsHandler.didRejectHandshake = ProxyHeaderHandler.reportUntrustedHeader }
            try pipeline.addHandler(tlsHandler)
        }
        try pipeline.addHandler(handler)
    }

    /// Ends the connections that are open now, and returns when they are closed. Each gets its next answer with `Connection: close`, so that no
    /// request of a busy client is lost; those that are still open after `idleGrace` are closed as at a shutdown.
    package func retireConnections(idleGrace: TimeAmount) async {
        let connections = registry.channels
        for connection in connections { connection.pipeline.fireUserInboundEventTriggered(RetireConnectionEvent()) }
        let quiesce = channel.eventLoop.scheduleTask(in: idleGrace) {
            for connection in connections { connection.pipeline.fireUserInboundEventTriggered(ChannelShouldQuiesceEvent()) }
        }
        // It only ever succeeds.
        try? await EventLoopFuture.andAllComplete(connections.map(\.closeFuture), on: channel.eventLoop).get()
        quiesce.cancel()
    }

    /// Ends the server: accepts nobody, lets requests in flight finish and tells their clients that the connection ends, closes by force
    /// what is still open after `grace`, and ends the server's own loops.
    package func shutdown(grace: TimeAmount) async {
        // Closed already is as good.
        try? await channel.close().get()
        let loop = channel.eventLoop
        let whenEmpty = loop.makePromise(of: Void.self)
        for connection in registry.stop(whenEmpty: whenEmpty) {
            connection.pipeline.fireUserInboundEventTriggered(ChannelShouldQuiesceEvent())
        }
        let force = loop.scheduleTask(in: grace) { [registry, logger] in
            let channels = registry.channels
            // Cancelled too late.
            guard !channels.isEmpty else { return }
            logger.notice("closing connections by force", metadata: ["count": "\(channels.count)"])
            for channel in channels { channel.close(promise: nil) }
        }
        // The promise is only ever kept.
        try? await whenEmpty.futureResult.get()
        force.cancel()
        for ticker in tickers {
            let cancelled = loop.makePromise(of: Void.self)
            ticker.cancel(promise: cancelled)
            // Cancelling cannot fail.
            try? await cancelled.futureResult.get()
        }
        // Loops that do not end have been ended before.
        try? await ownGroup?.shutdownGracefully()
    }
}

/// What a server's connections on one event loop have in common.
private struct SharedByLoop {
    let timers = ConnectionTimers(stallCheckInterval: .seconds(1))
    let pacer = LargeRequestPacer()
    let arrivals: ArrivalMonitor
    let waitingResponses = WaitingResponses()
    let recentSessions = RecentSessions()

    init(logger: Logger) { arrivals = ArrivalMonitor(logger: logger) }
}

/// The connection's next answer is its last.
struct RetireConnectionEvent: Sendable {}

/// Why an accepted connection is closed at once.
private struct HTTPServerStopping: Error {}
