internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Glibc
internal import HTTPClient
internal import Logging
internal import LoopbackServer
internal import NIOCore
internal import NIOHTTP1
internal import TLS
internal import Telemetry

/// Serves the container credentials endpoint that all AWS SDKs support, on loopback.
struct CredentialsServer: Sendable {
    private static var limits: LoopbackServer.Limits {
        var limits = LoopbackServer.Limits()
        limits.backlog = 64
        // SDKs wait at most two seconds.
        limits.timeout = .seconds(10)
        limits.decoder.maxHeaderListSize = 16_384
        limits.decoder.maxHeaderFieldCount = 64
        return limits
    }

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
        let refusalLog = RefusalLog(logger)
        // Bind by address, since the name could resolve to something other than loopback.
        let host = listener.host.lowercased() == "localhost" ? "127.0.0.1" : listener.host
        let server: LoopbackServer
        do {
            server = try await LoopbackServer.start(
                host: host, port: listener.port, limits: limits, onEviction: { refusalLog.recordEviction() },
                onRequest: { respond(to: $0.head, authorizer, refusalLog) })
        } catch let error as IOError {
            throw CommandFailure(
                "cannot listen on port \(listener.port) of '\(listener.host)' (listen): \(String(cString: strerror(error.errnoCode)))"
            )
        }
        do throws(ClientFailure) {
            try listener.token.write(token, at: try listener.token.locate())
        } catch {
            try? await server.channel.close()
            throw error
        }
        let address = SocketAddress.text(host, server.port)
        return CredentialsServer(
            url: "http://\(address)\(CredentialsAuthorizer.path)", channel: server.channel, tokenFile: listener.token)
    }

    private static func respond(to head: HTTPRequestHead, _ authorizer: CredentialsAuthorizer, _ refusalLog: RefusalLog)
        -> LoopbackResponse
    {
        func response(_ status: HTTPResponseStatus, _ json: ByteBuffer) -> LoopbackResponse {
            LoopbackResponse(status, contentType: "application/json", body: json) { json.wipe() }
        }
        do throws(CredentialsAuthorizer.Refusal) {
            return response(.ok, try authorizer.credentials(for: head).containerJSON(at: WallClock.seconds))
        } catch {
            refusalLog.record(error)
            return response(error.status, error.json)
        }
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
