/// Tracks secrets whose replication failed. Each is retried at its next change, or after an exponentially growing
/// delay.
package struct DeliveryBackoff: Sendable {
    private static let delayMax = Duration.seconds(300)

    private var backoffByResourceNumber: [UInt64: (logIndex: UInt64, delay: Duration, until: ContinuousClock.Instant)] =
        [:]

    private let now: @Sendable () -> ContinuousClock.Instant

    package init(now: @escaping @Sendable () -> ContinuousClock.Instant = { .now }) { self.now = now }

    /// The least delay between two rounds. Each round reads all rows that are backing off, and must not keep a core busy.
    package var roundDelayMin: Duration { .microseconds(10) * backoffByResourceNumber.count }

    package mutating func add(_ delivery: PendingDelivery) { add(delivery.secretNumber, at: delivery.logIndex) }

    package mutating func add(_ number: UInt64, at logIndex: UInt64) {
        let delay =
            backoffByResourceNumber[number].flatMap {
                $0.logIndex == logIndex ? min($0.delay * 2, Self.delayMax) : nil
            } ?? .seconds(1)
        backoffByResourceNumber[number] = (logIndex, delay, now() + delay)
    }

    package mutating func remove(_ delivery: PendingDelivery) { remove(delivery.secretNumber) }

    package mutating func remove(_ number: UInt64) { backoffByResourceNumber[number] = nil }

    package func isBackingOff(_ resourceNumber: UInt64, at logIndex: UInt64) -> Bool {
        backoffByResourceNumber[resourceNumber].map { $0.logIndex == logIndex && $0.until > now() } ?? false
    }
}
