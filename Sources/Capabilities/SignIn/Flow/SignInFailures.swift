internal import CommandLine
internal import Operator

/// The sign-ins at one node that have failed in a row because of the provider or the settings. Refusals that a stranger can cause do not count.
struct SignInFailures {
    private static let countMin = 3
    /// The next sign-in may succeed at another node, so the failures of this one are forgotten after a while.
    private static let retention = Swift.Duration.seconds(900)

    private var streak: (settings: StoredSettings, count: Int, cause: String, lastAt: ContinuousClock.Instant)?

    mutating func note(_ refusal: FlowRefusal, under settings: StoredSettings, at now: ContinuousClock.Instant) {
        guard [.providerFailed, .invalidIDToken].contains(refusal.reason), !refusal.mayBeCallersFault, let cause = refusal.cause else { return }
        streak = (settings, count(under: settings, at: now) + 1, cause, now)
    }

    mutating func noteSuccess() { streak = nil }

    func findings(under settings: StoredSettings, at now: ContinuousClock.Instant) -> [Finding] {
        guard let cause = streak?.cause, count(under: settings, at: now) >= Self.countMin else { return [] }
        return [
            Finding(
                "sign-in-failing", .warning, subject: "sign-in", text: "The last sign-ins have failed: \(cause.prefix(300)).",
                advice: "conclave sign-in check --data-dir DIRECTORY")
        ]
    }

    private func count(under settings: StoredSettings, at now: ContinuousClock.Instant) -> Int {
        guard let streak, streak.settings == settings, now - streak.lastAt < Self.retention else { return 0 }
        return streak.count
    }
}
