internal import Synchronization

/// Remembers the open links over which other regions deliver to this node. Thread-safe.
final class SenderTracker: Sendable {
    private let lastDeliveries = Mutex<[ObjectIdentifier: (region: String, time: ContinuousClock.Instant)]>([:])

    func recordDelivery(from region: String, over link: ObjectIdentifier, at now: ContinuousClock.Instant) {
        lastDeliveries.withLock { $0[link] = (region, now) }
    }

    func remove(_ link: ObjectIdentifier) { lastDeliveries.withLock { $0[link] = nil } }

    /// A living sender confirms its session every second, so a link that is silent for longer does not count.
    func hasSender(in region: String, at now: ContinuousClock.Instant) -> Bool {
        lastDeliveries.withLock {
            $0.values.contains { $0.region == region && now - $0.time < SessionClaim.takeBackTimeout }
        }
    }
}
