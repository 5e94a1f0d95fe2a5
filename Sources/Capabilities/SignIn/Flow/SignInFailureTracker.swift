internal import CommandLine
internal import Operator

/// Tracks consecutive sign-in failures on this node that are due to the provider or the settings. Failures that an
/// unauthenticated caller can cause do not count.
struct SignInFailureTracker {
    private static let reportThreshold = 3
    /// Failures expire, because the next successful sign-in may happen on another node and so never reset them.
    private static let retention = Swift.Duration.seconds(900)

    private var streak: (settings: StoredSignInSettings, count: Int, cause: String, lastAt: ContinuousClock.Instant)?

    mutating func recordFailure(
        _ refusal: FlowRefusal, under settings: StoredSignInSettings, at now: ContinuousClock.Instant
    ) {
        guard [.providerFailed, .invalidIDToken].contains(refusal.reason), !refusal.mayBeCallersFault,
            let cause = refusal.cause
        else { return }
        streak = (settings, failureCount(under: settings, at: now) + 1, cause, now)
    }

    mutating func recordSuccess() { streak = nil }

    func findings(under settings: StoredSignInSettings, at now: ContinuousClock.Instant) -> [Finding] {
        guard let cause = streak?.cause, failureCount(under: settings, at: now) >= Self.reportThreshold else {
            return []
        }
        return [
            Finding(
                SignInFindingCode.signInFailing, subject: "sign-in",
                text: "The last sign-ins have failed: \(cause.prefix(300)).",
                advice: "conclave sign-in check --data-dir DIRECTORY")
        ]
    }

    private func failureCount(under settings: StoredSignInSettings, at now: ContinuousClock.Instant) -> Int {
        guard let streak, streak.settings == settings, now - streak.lastAt < Self.retention else { return 0 }
        return streak.count
    }
}
