internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Glibc
internal import Logging
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import Synchronization

/// Serves the container credentials endpoint that all AWS SDKs support, on loopback.
struct CredentialsServer: Sendable {
    /// Further connections are closed immediately. Each connection carries one request and ends within seconds.
    private static let connectionsMax = 64

    /// The URL that the application must be configured with.
    let url: String
    private let channel: any Channel
    private let tokenFile: OutputFile

    /// Binds the port before writing a new token, so that a second agent on the same port does not overwrite the first
    /// one's token.
    ///
    /// - Throws: ``CommandFailure`` if the port is in use; ``ClientFailure`` if the token cannot be written.
    static func start(_ listener: CredentialsListener, served: ServedCredentials, logger: Logger) async throws
        -> CredentialsServer
    {
        let token = makeToken()
        let authorizer = CredentialsAuthorizer(token: token, servedCredentials: served)
        let connections = ConnectionSlots(count: connectionsMax)
        let refusalLog = RefusalLog(logger)
        // Bind by address, since the name could resolve to something other than loopback.
        let host = listener.host.lowercased() == "localhost" ? "127.0.0.1" : listener.host
        let channel: any Channel
        do {
            channel = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
                .serverChannelOption(.backlog, value: CInt(connectionsMax)).serverChannelOption(
                    .socketOption(.so_reuseaddr), value: 1
                )
                .childChannelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture {
                        guard connections.tryAcquire() else { throw ChannelError.ioOnClosedChannel }
                        channel.closeFuture.whenComplete { _ in connections.release() }
                        var limits = NIOHTTPDecoderLimitConfiguration()
                        limits.maxHeaderListSize = 16_384
                        limits.maxHeaderFieldCount = 64
                        let pipeline = channel.pipeline.syncOperations
                        try pipeline.configureHTTPServerPipeline(
                            withEncoderConfiguration: .init(), withDecoderLimitConfiguration: limits)
                        try pipeline.addHandler(CredentialsHandler(authorizer: authorizer, refusalLog: refusalLog))
                    }
                }
                .bind(host: host, port: listener.port).get()
        } catch let error as IOError {
            throw CommandFailure(
                description:
                    "cannot listen on port \(listener.port) of '\(listener.host)' (listen): \(String(cString: strerror(error.errnoCode)))"
            )
        }
        do throws(ClientFailure) {
            try listener.token.write(token, at: try listener.token.locate())
        } catch {
            try? await channel.close()
            throw error
        }
        let address = SocketAddress.text(host, channel.localAddress?.port ?? listener.port)
        return CredentialsServer(
            url: "http://\(address)\(CredentialsAuthorizer.path)", channel: channel, tokenFile: listener.token)
    }

    /// Returns 256 random bits in hexadecimal, with no trailing newline because SDKs send the file's whole content as a
    /// header.
    private static func makeToken() -> SecretBytes {
        let digits = Array("0123456789abcdef".utf8)
        return SecretBytes(count: 64) { text in
            SecretBytes.random(count: 32).withUnsafeBytes { bytes in
                for (position, byte) in bytes.enumerated() {
                    text[2 * position] = digits[Int(byte >> 4)]
                    text[2 * position + 1] = digits[Int(byte & 15)]
                }
            }
        }
    }

    /// Stops listening and removes the token file. In-flight requests finish on their own.
    func close() async {
        // Removes the file but leaves a symbolic link to it. The token is now worthless even if it cannot be removed.
        if let location = try? tokenFile.locate() { _ = location.withPath(of: location.name) { unlink($0) } }
        // The channel may have failed already; either way it accepts no more connections.
        try? await channel.close()
    }
}

/// Limits the number of open connections. Thread-safe.
private final class ConnectionSlots: Sendable {
    private let freeCount: Mutex<Int>

    init(count: Int) { freeCount = Mutex(count) }

    func tryAcquire() -> Bool {
        freeCount.withLock { free in
            guard free > 0 else { return false }
            free -= 1
            return true
        }
    }

    func release() { freeCount.withLock { $0 += 1 } }
}
