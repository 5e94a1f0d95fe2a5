/// Rate-limits a node's calls to token and userinfo endpoints, which any unauthenticated caller can trigger by starting
/// a sign-in. The current time is passed in.
struct ProviderCallLimiter: Sendable {
    static let inFlightCountMax = 64
    /// The sustained rate is one call per this interval.
    static let callInterval = Duration.milliseconds(50)
    static let burstCount = 100

    private var inFlightCount = 0
    /// The time at which the full burst is available again, given the calls so far.
    private var refilledAt: ContinuousClock.Instant?

    /// - Returns: Whether the call may be made. If so, ``end()`` must be called afterwards.
    mutating func begin(at now: ContinuousClock.Instant) -> Bool {
        let nextRefilledAt = max(refilledAt ?? now, now) + Self.callInterval
        guard inFlightCount < Self.inFlightCountMax, nextRefilledAt <= now + Self.callInterval * Self.burstCount else {
            return false
        }
        inFlightCount += 1
        refilledAt = nextRefilledAt
        return true
    }

    mutating func end() { inFlightCount -= 1 }
}
