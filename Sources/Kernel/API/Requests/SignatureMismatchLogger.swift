internal import HTTPServer
internal import Logging
internal import NIOCore
internal import Synchronization
internal import Telemetry

/// Logs signature mismatches, with details that only the server can see.
///
/// The client gets AWS's message, which blames its secret key. Just as often the cause is a proxy that sends a
/// different `Host` than the client signed, as nginx does by default. Thread-safe.
final class SignatureMismatchLogger: Sendable {
    private let knownHosts: @Sendable () -> [String]
    private let logger: Logger
    private let logLimiter = Mutex(RateLimiter())

    /// - Parameter knownHosts: The host names by which clients can reach this node.
    init(knownHosts: @escaping @Sendable () -> [String], logger: Logger) {
        self.knownHosts = knownHosts
        self.logger = logger
    }

    /// Logs at most one line per second.
    func logMismatch(_ request: borrowing HTTPRequest) {
        guard let suppressed = logLimiter.withLock({ $0.admit("") }) else { return }
        // The host is safe to log: the HTTP parser only allows the characters of a name, an address or a port.
        var metadata: Logger.Metadata = [
            "host": "\(request.header("host") ?? "")", "known_hosts": "\(knownHosts().joined(separator: ", "))",
            "from": "\(request.remoteAddress?.ipAddress ?? "")",
        ]
        if suppressed > 0 { metadata["suppressed"] = "\(suppressed)" }
        logger.warning(
            "a signature does not match: the client's secret key is wrong, or a proxy has changed the Host header",
            metadata: metadata)
    }
}
