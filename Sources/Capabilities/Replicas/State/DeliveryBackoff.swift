/// Tracks secrets whose replication failed. Each is retried at its next change, or after an exponentially growing
/// delay.
package struct DeliveryBackoff: Sendable {
    private static let delayMax = Duration.seconds(300)

    private var secrets: [UInt64: (position: UInt64, pause: Duration, until: ContinuousClock.Instant)] = [:]

    package init() {}

    package mutating func add(_ delivery: PendingDelivery) {
        let pause =
            secrets[delivery.number].flatMap {
                $0.position == delivery.position ? min($0.pause * 2, Self.delayMax) : nil
            } ?? .seconds(1)
        secrets[delivery.number] = (delivery.position, pause, .now + pause)
    }

    package mutating func remove(_ delivery: PendingDelivery) { secrets[delivery.number] = nil }

    func isBackingOff(_ number: UInt64, at position: UInt64) -> Bool {
        secrets[number].map { $0.position == position && $0.until > .now } ?? false
    }
}
