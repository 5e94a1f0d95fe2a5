internal import Logging
internal import Operator
internal import Synchronization

/// Tracks the parts of the chart's plan that a node fails to apply, and delays their retries. Thread-safe.
final class ReconcileFailures: Sendable {
    private struct Failure {
        let reason: String
        let retryAt: ContinuousClock.Instant
    }

    private static let retryDelay = Swift.Duration.seconds(10)

    private let failures = Mutex<[String: Failure]>([:])
    private let logger: Logger

    init(logger: Logger) { self.logger = logger }

    /// Runs `work`, unless it failed less than `retryDelay` ago.
    func attempt(_ part: String, _ work: () async throws -> Void) async {
        let previous = failures.withLock { $0[part] }
        if let previous, ContinuousClock.now < previous.retryAt { return }
        do {
            try await work()
            failures.withLock { $0[part] = nil }
        } catch {
            guard !Task.isCancelled else { return }
            let reason = "\(error)"
            if reason != previous?.reason {
                logger.warning(
                    "the chart's values cannot be applied", metadata: ["part": "\(part)", "error": "\(reason)"])
            }
            failures.withLock { $0[part] = Failure(reason: reason, retryAt: .now + Self.retryDelay) }
        }
    }

    func reset() { failures.withLock { $0 = [:] } }

    var findings: [Finding] {
        failures.withLock { $0 }.sorted { $0.key < $1.key }.map { part, failure in
            Finding(
                KubernetesFindingCode.chartNotApplied, subject: part,
                text: "The Helm chart's values are not applied (\(part)): \(failure.reason).",
                advice: "Fix the cause, or change the values with 'helm upgrade'. The node retries every ten seconds.",
                gracePeriod: .seconds(15))
        }
    }
}
