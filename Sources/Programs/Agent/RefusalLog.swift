internal import Logging
internal import Synchronization
internal import Telemetry

/// Logs refused requests, at most one line per second for each reason. Thread-safe.
final class RefusalLog: Sendable {
    private let logger: Logger
    private let limiter = Mutex(RateLimiter())

    init(_ logger: Logger) { self.logger = logger }

    func recordEviction() {
        guard let suppressed = limiter.withLock({ $0.admit("eviction") }) else { return }
        logger.warning("connection dropped", metadata: ["reason": "connection-limit", "suppressed": "\(suppressed)"])
    }

    func record(_ refusal: CredentialsAuthorizer.Refusal) {
        guard let suppressed = limiter.withLock({ $0.admit(refusal.code) }) else { return }
        logger.info(
            "refused to give out credentials",
            metadata: ["reason": "\(refusal.message)", "suppressed": "\(suppressed)"])
    }
}
