internal import CommandLine
internal import Crypto
package import FoundationEssentials
internal import Glibc
package import NIOCore
internal import NIOPosix
internal import Telemetry

/// Listens on the socket in the data directory: see ``AdminRequest``.
package struct AdminServer: Sendable {
    /// Gets the line of a request, without its end.
    package typealias Handler = @Sendable (Data, any Channel) async -> AdminHandler.Response
    /// Answers a request on the event loop, without a task, or leaves it to the ``Handler``.
    package typealias Shortcut = @Sendable (Data) -> AdminHandler.Response?

    /// A mutation with the longest value, in Base64.
    fileprivate static let lineByteCountMax = 1 << 20

    /// When the request of the current ``Handler`` task arrived.
    @TaskLocal static var arrival: (time: UInt64, stalls: StallDetector)?

    private let channel: any Channel
    private let path: String

    /// - Parameter group: Supplies one loop for all connections.
    package static func start(
        at path: String, group: any EventLoopGroup, shortcut: Shortcut? = nil, handler: @escaping Handler
    ) async throws -> AdminServer {
        unlink(path)
        // A path longer than a socket's name may be is reached through its directory.
        let directory = try SocketDirectory(of: path)
        let loop = group.next()
        let acceptor = NIOLoopBoundBox.makeBoxSendingValue(AdminAcceptor(), eventLoop: loop)
        let channel = try await ServerBootstrap(group: loop)
            .serverChannelInitializer { channel in
                loop.makeCompletedFuture { try channel.pipeline.syncOperations.addHandler(acceptor.value) }
            }
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    acceptor.value.addSilent(channel)
                    try channel.pipeline.syncOperations.addHandler(AdminConnection(acceptor.value, shortcut: shortcut, handler: handler))
                }
            }
            .bind(unixDomainSocketPath: directory.shortPath).get()
        chmod(path, 0o600)
        return AdminServer(channel: channel, path: path)
    }

    package func close() async {
        // The process ends anyway.
        try? await channel.close().get()
        unlink(path)
    }
}

/// One connection: a line in, an answer out, the end.
private final class AdminConnection: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private let acceptor: AdminAcceptor
    private let receivedAt: UInt64
    private let shortcut: AdminServer.Shortcut?
    private let handler: AdminServer.Handler
    private var line = ByteBuffer()
    private var isAsked = false

    init(_ acceptor: AdminAcceptor, shortcut: AdminServer.Shortcut?, handler: @escaping AdminServer.Handler) {
        self.acceptor = acceptor
        receivedAt = acceptor.earliestArrival
        self.shortcut = shortcut
        self.handler = handler
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !isAsked else { return }
        var bytes = unwrapInboundIn(data)
        line.writeBuffer(&bytes)
        guard line.readableBytes <= AdminServer.lineByteCountMax else { return context.close(promise: nil) }
        guard let end = line.readableBytesView.firstIndex(of: UInt8(ascii: "\n")) else { return }
        isAsked = true
        acceptor.removeSilent(context.channel)
        let text = Data(line.readableBytesView[..<end])
        if let answer = shortcut?(text) { return write(answer, context) }
        let (handler, channel) = (handler, context.channel)
        let promise = context.eventLoop.makePromise(of: AdminHandler.Response.self)
        let arrival = (receivedAt, acceptor.stalls)
        promise.completeWithTask { await AdminServer.$arrival.withValue(arrival) { await handler(text, channel) } }
        promise.futureResult.assumeIsolated().whenSuccess { [self] answer in write(answer, context) }
    }

    private func write(_ answer: AdminHandler.Response, _ context: ChannelHandlerContext) {
        // A sentence or nothing always encodes.
        let result = (try? JSONEncoder().encode(AdminResult(error: answer.error))).map { [UInt8]($0) } ?? []
        var buffer = context.channel.allocator.buffer(capacity: result.count + 1 + answer.body.count)
        buffer.writeBytes(result)
        buffer.writeInteger(UInt8(ascii: "\n"))
        answer.body.withUnsafeBytes { _ = buffer.writeBytes($0) }
        context.writeAndFlush(wrapOutboundOut(buffer)).assumeIsolated().whenComplete { _ in
            buffer.clear()
            buffer.withUnsafeMutableWritableBytes { wipe($0) }
            guard let body = answer.stream else { return context.close(promise: nil) }
            let stream = AdminStream(context.channel)
            NIOThreadPool.singleton.submit { _ in
                // The reader sees that the end is missing.
                try? body(stream)
                stream.close()
            }
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
}

/// The directory of a socket, open, so that the socket has a short path whatever the directory's own is.
struct SocketDirectory: ~Copyable {
    private let descriptor: CInt
    let shortPath: String

    init(of path: String) throws(CommandFailure) {
        guard let slash = path.lastIndex(of: "/") else { preconditionFailure("the socket lies in the data directory") }
        descriptor = open(String(path[..<slash]), O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw CommandFailure("cannot open '\(path[..<slash])': \(String(cString: strerror(errno)))") }
        shortPath = "/proc/self/fd/\(descriptor)/\(path[path.index(after: slash)...])"
    }

    deinit { close(descriptor) }
}
