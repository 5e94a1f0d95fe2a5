internal import Logging
internal import Operator
internal import Synchronization

/// What a node cannot do of the chart's plan. Safe from any thread.
final class UpkeepFailures: Sendable {
    private struct Failure {
        let reason: String
        let retry: ContinuousClock.Instant
    }

    private static let pause = Swift.Duration.seconds(10)

    private let failures = Mutex<[String: Failure]>([:])
    private let logger: Logger

    init(logger: Logger) { self.logger = logger }

    /// Does the work, unless it has failed a moment ago.
    func attempt(_ subject: String, _ work: () async throws -> Void) async {
        let former = failures.withLock { $0[subject] }
        if let former, ContinuousClock.now < former.retry { return }
        do {
            try await work()
            failures.withLock { $0[subject] = nil }
        } catch {
            guard !Task.isCancelled else { return }
            let reason = "\(error)"
            if reason != former?.reason {
                logger.warning("the chart's values cannot be applied", metadata: ["part": "\(subject)", "error": "\(reason)"])
            }
            failures.withLock { $0[subject] = Failure(reason: reason, retry: .now + Self.pause) }
        }
    }

    func forget() { failures.withLock { $0 = [:] } }

    var findings: [Finding] {
        failures.withLock { $0 }.sorted { $0.key < $1.key }.map { subject, failure in
            Finding(
                "chart-not-applied", .warning, subject: subject, text: "The Helm chart's values are not applied (\(subject)): \(failure.reason).",
                advice: "Fix the cause, or change the values with 'helm upgrade'. The node retries every ten seconds.", grace: .seconds(15))
        }
    }
}
