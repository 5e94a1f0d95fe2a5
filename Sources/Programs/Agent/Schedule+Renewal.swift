internal import HTTPClient

extension RetrySchedule {
    /// Prevents a tight loop when a wrong clock makes credentials appear to expire immediately.
    private static let renewalPauseMin = Swift.Duration.seconds(10)
    /// How often a key without an expiry is reread, since the key in its file may have been replaced.
    private static let rereadPause = Swift.Duration.seconds(60)

    /// Returns how long to serve credentials before renewing them: half of their lifetime. AWS SDKs refresh one-hour
    /// credentials in their last 15 minutes, by which time the agent has new ones. The second half of the lifetime leaves
    /// time to outlast an outage of the cluster.
    ///
    /// - Parameter seconds: The remaining lifetime; nil for a key without an expiry.
    static func renewalPause(lifetime seconds: Int64?) -> Swift.Duration {
        seconds.map { max(.seconds($0 / 2), renewalPauseMin) } ?? rereadPause
    }
}
