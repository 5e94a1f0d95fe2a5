internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import OpenSSL
internal import struct SecretStore.NodeAddress

/// One connection to the cluster's API, for requests one after the other. Safe from any thread.
struct ClusterConnection: Sendable {
    private static let connectTimeout = TimeAmount.seconds(5)
    /// Longest answer, in bytes: the largest value with every character escaped has less.
    private static let answerByteCountMax = 1 << 20

    let endpoint: APIEndpoint
    private let channel: any Channel

    var isOpen: Bool { channel.isActive }

    /// - Parameters:
    ///   - authoritiesFile: Read anew for each connection: it may have been replaced.
    ///   - answerTimeout: By default longer than a node tries to reach the others.
    /// - Throws: ``AgentFailure`` unless the server has proved its name.
    static func open(
        _ endpoint: APIEndpoint, authoritiesFile: String?, answerTimeout: TimeAmount = .seconds(20)
    ) async throws(AgentFailure) -> ClusterConnection {
        let context: TLSContext
        do {
            context = try TLSContext.apiClient(trusting: try authoritiesFile.map { path throws(SettingsError) in try TextFile.readPEM(path) })
        } catch {
            let file = authoritiesFile.map { "'\($0)'" } ?? "what the system trusts"
            throw AgentFailure((error as? SettingsError)?.description ?? "\(file) holds no authorities: \(error)")
        }
        return try await open(endpoint, dialing: endpoint.address.host, context: context, answerTimeout: answerTimeout)
    }

    /// - Parameter host: The endpoint's name, or one of its addresses.
    static func open(
        _ endpoint: APIEndpoint, dialing host: String, context: TLSContext, answerTimeout: TimeAmount
    ) async throws(AgentFailure) -> ClusterConnection {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let ready = loop.makePromise(of: Void.self)
        let address = endpoint.address
        do {
            // The handlers are there in the same turn of the loop, before anything that the server says.
            let channel = try await ClientBootstrap(group: loop).connectTimeout(connectTimeout).channelOption(.tcpOption(.tcp_nodelay), value: 1)
                .connect(host: host, port: Int(address.port)).flatMapThrowing { channel in
                    let pipeline = channel.pipeline.syncOperations
                    try pipeline.addHTTPClientHandlers()
                    try pipeline.addHandler(NIOHTTPClientResponseAggregator(maxContentLength: answerByteCountMax))
                    try pipeline.addHandler(ExchangeHandler(ready: ready, answerTimeout: answerTimeout))
                    // Last, for it begins the handshake, and first in the way of the bytes.
                    try pipeline.addHandler(TLSHandler(session: try context.makeClientSession(to: .host(address.host))), position: .first)
                    return channel
                }.get()
            try await ready.futureResult.get()
            return ClusterConnection(endpoint: endpoint, channel: channel)
        } catch {
            // Without a connection nobody else keeps the promise.
            ready.fail(error)
            throw AgentFailure(error, at: endpoint)
        }
    }

    /// - Parameter body: Wiped when it is sent: nothing else may use its storage.
    func post(_ uri: String = "/", headers: [(name: String, value: String)], body: ByteBuffer) async throws(AgentFailure) -> ClusterAnswer {
        try await send(.POST, uri, headers: headers, body: body)
    }

    /// - Parameter uri: Percent-encoded.
    func get(_ uri: String, headers: [(name: String, value: String)]) async throws(AgentFailure) -> ClusterAnswer {
        try await send(.GET, uri, headers: headers, body: ByteBuffer())
    }

    func send(
        _ method: HTTPMethod, _ uri: String, headers: [(name: String, value: String)], body: ByteBuffer
    ) async throws(AgentFailure) -> ClusterAnswer {
        var head = HTTPRequestHead(version: .http1_1, method: method, uri: uri)
        for (name, value) in headers { head.headers.add(name: name, value: value) }
        head.headers.add(name: "content-length", value: "\(body.readableBytes)")
        let answer = channel.eventLoop.makePromise(of: ClusterAnswer.self)
        channel.writeAndFlush(Exchange(head: head, body: body, answer: answer)).whenFailure { answer.fail($0) }
        do {
            return try await withTaskCancellationHandler {
                try await answer.futureResult.get()
            } onCancel: {
                channel.close(promise: nil)
            }
        } catch { throw AgentFailure(error, at: endpoint) }
    }

    func close() async {
        // It may have ended already.
        try? await channel.close()
    }
}

/// What the cluster says.
struct ClusterAnswer: Sendable {
    let status: Int
    let body: SecretBytes
}
