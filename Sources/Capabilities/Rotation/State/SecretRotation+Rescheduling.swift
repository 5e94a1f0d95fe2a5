internal import State

extension SecretRotation {
    /// How far apart two confirmed clocks can be.
    static let clockSkewMilliseconds: Int64 = 600_000

    /// Plans again whatever is due later than a right clock could have planned it (time.md T8).
    mutating func reschedule(at now: Timestamp) {
        let latest = now.adding(milliseconds: Self.clockSkewMilliseconds)
        if let window, let limit = settings?.schedule?.window(after: latest), window.lowerBound > limit.lowerBound {
            scheduleNextWindow(after: now)
        }
        if case .backingOff(let end) = run?.phase, end > latest.adding(milliseconds: Self.backoffMillisecondsMax) {
            run?.phase = .backingOff(until: now)
        }
        if let retryAt = login?.retryAt, retryAt > latest.adding(milliseconds: LoginStatus.retryMilliseconds) {
            login?.retryAt = now
        }
        if let time = endingDueAt, time > latest.adding(milliseconds: Self.backoffMillisecondsMax) { endingDueAt = now }
        // The next window counts from the run's start.
        if let startedAt = run?.startedAt, startedAt > latest { run?.startedAt = now }
        if let time = lastRotatedAt, time > latest { lastRotatedAt = now }
    }
}

extension Invocation {
    /// Longer than any invocation waits or runs.
    private static let lifetimeMillisecondsMax: Int64 = 1_200_000

    /// Returns the replacement for a deadline that only a wrong clock can have set; otherwise nil.
    static func correctedDeadline(_ deadline: Timestamp, at now: Timestamp) -> Timestamp? {
        let limit = now.adding(milliseconds: lifetimeMillisecondsMax)
        return deadline > limit.adding(milliseconds: SecretRotation.clockSkewMilliseconds) ? limit : nil
    }
}
