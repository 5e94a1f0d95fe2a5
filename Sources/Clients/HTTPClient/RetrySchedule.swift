/// Tracks when a recurring task, such as renewing credentials or polling secrets, is next due. Backs off after
/// failures.
package struct RetrySchedule {
    /// Maximum backoff after a failure.
    static let backoffMax = Swift.Duration.seconds(60)

    package private(set) var nextRunAt: ContinuousClock.Instant
    private var failureCount = 0

    package init(nextRunAt: ContinuousClock.Instant) { self.nextRunAt = nextRunAt }

    /// - Parameter jitter: From 0 to 1. Shortens the interval by up to 10%, so that a fleet's agents do not poll in
    ///   lockstep.
    package mutating func recordSuccess(at now: ContinuousClock.Instant, interval: Swift.Duration, jitter: Double) {
        failureCount = 0
        nextRunAt = now + interval * (1 - jitter / 10)
    }

    /// Backs off exponentially, starting at one second. `jitter` shortens the delay by up to half.
    package mutating func recordFailure(at now: ContinuousClock.Instant, jitter: Double) {
        nextRunAt = now + min(.seconds(1 << min(failureCount, 6)), Self.backoffMax) * (1 - jitter / 2)
        failureCount += 1
    }
}
