internal import API
internal import State

/// Spaces the rounds of a task that compares values. That decrypts them, so the task sleeps ten times as long as it has
/// run, also after a failure.
struct ExposurePace {
    private var delay = Duration.zero
    private let delayMax: Duration

    init(_ services: Services, delayMax: Duration) {
        self.delayMax = services.allowsShortSchedules ? .seconds(1) : delayMax
    }

    /// - Returns: The start of the round.
    func wait(_ state: StateHandle) async throws -> ContinuousClock.Instant {
        await state.sleep(delay)
        try Task.checkCancellation()
        return .now
    }

    mutating func finish(workSince start: ContinuousClock.Instant) {
        delay = min(max(.seconds(1), (.now - start) * 10), delayMax)
    }
}

extension Services {
    /// How long to wait for an unreachable node's records or an unreadable value, and between the two rotations of
    /// alternating users.
    var graceMilliseconds: Int64 { allowsShortSchedules ? 5_000 : 300_000 }

    /// How long the rotation of a personal login may take before it is a finding.
    var overdueMilliseconds: Int64 { allowsShortSchedules ? 5_000 : 60_000 }
}
