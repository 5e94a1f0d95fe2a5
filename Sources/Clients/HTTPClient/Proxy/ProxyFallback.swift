internal import CommandLine
internal import Encodings
internal import Logging
internal import Synchronization

/// Connects through the proxy, and falls back to a direct connection.
///
/// Many machines set `HTTPS_PROXY` for the internet but no `NO_PROXY` for the cluster or its KMS, which the proxy
/// cannot reach. Those machines must keep working. Forbidding direct connections is a firewall's job.
enum ProxyFallback {
    /// How long direct connections are tried first after a proxy failure, so that a hanging proxy does not delay every
    /// connection.
    private static let preferDirectDuration = Swift.Duration.seconds(600)
    private static let preferDirectUntil = Mutex<[NodeAddress: ContinuousClock.Instant]>([:])
    private static let logger = Logger(label: "conclave") { _ in JSONLogHandler(logLevel: .warning) }

    /// - Parameter connect: Connects through the given proxy, or directly if passed nil.
    static func open(
        _ endpoint: APIEndpoint, through proxy: Result<OutgoingProxy, InvalidValue>, advice: String,
        _ connect: (OutgoingProxy?) async throws -> HTTPSConnection
    ) async throws(ClientFailure) -> HTTPSConnection {
        let target = endpoint.address
        var directError: (any Error)?
        if prefersDirect(target) {
            do { return try await connect(nil) } catch { directError = error }
            preferDirectUntil.withLock { $0[target] = nil }
        }
        let proxyError: any Error
        do { return try await connect(try proxy.mapError { ClientFailure($0.reason) }.get()) } catch {
            proxyError = error
        }
        let proxyName = (try? proxy.get()).map { "the proxy \($0.address)" } ?? "the proxy"
        let reason = ClientFailure.reason(proxyError, advice: advice)
        if directError == nil, Task.isCancelled {
            // The caller's deadline may be shorter than the proxy timeout, so make its next attempt try a direct
            // connection first.
            if preferDirect(target) {
                logger.warning(
                    "the proxy failed", metadata: ["to": "\(endpoint.url)", "error": "\(proxyName): \(reason)"])
            }
        } else if directError == nil {
            do {
                let connection = try await connect(nil)
                if preferDirect(target) {
                    logger.warning(
                        "connected directly, because the proxy failed; if that is right, add the host to NO_PROXY",
                        metadata: ["to": "\(endpoint.url)", "error": "\(proxyName): \(reason)"])
                }
                return connection
            } catch { directError = error }
        }
        let directFailureText = directError.map { ", nor directly: " + ClientFailure.reason($0, advice: advice) } ?? ""
        var failure = ClientFailure(
            "no answer from \(endpoint.url) through \(proxyName) (\(reason))\(directFailureText)", isRetryable: true)
        failure.certificateError =
            ClientFailure.certificateError(in: proxyError)
            ?? directError.flatMap { ClientFailure.certificateError(in: $0) }
        throw failure
    }

    /// Whether the proxy has recently failed for `target`.
    static func prefersDirect(_ target: NodeAddress) -> Bool {
        preferDirectUntil.withLock { $0[target].map { $0 > .now } ?? false }
    }

    /// - Returns: True if direct connections were not already preferred for `target`.
    private static func preferDirect(_ target: NodeAddress) -> Bool {
        preferDirectUntil.withLock { expiryByTarget in
            let now = ContinuousClock.now
            expiryByTarget = expiryByTarget.filter { $0.value > now }
            return expiryByTarget.updateValue(now + preferDirectDuration, forKey: target) == nil
        }
    }
}
