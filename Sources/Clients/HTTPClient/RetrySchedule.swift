/// Tracks when a recurring task, such as renewing credentials or polling secrets, is next due. Backs off after
/// failures.
package struct RetrySchedule {
    /// Maximum backoff after a failure.
    static let backoffMax = Swift.Duration.seconds(60)
    /// Maximum backoff while no node serves, which bounds the time that a client needs to notice a failover.
    private static let outageBackoffMax = Swift.Duration.seconds(2)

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
    ///
    /// - Parameter isOutage: Keeps this delay short, and does not lengthen that of a later refusal.
    package mutating func recordFailure(at now: ContinuousClock.Instant, isOutage: Bool = false, jitter: Double) {
        let limit = isOutage ? Self.outageBackoffMax : Self.backoffMax
        nextRunAt = now + min(.seconds(1 << min(failureCount, 6)), limit) * (1 - jitter / 2)
        failureCount = isOutage ? max(failureCount, 1) : failureCount + 1
    }
}
