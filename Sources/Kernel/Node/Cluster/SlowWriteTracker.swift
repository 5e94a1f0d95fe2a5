/// Counts the writes in the last minute that took more than a second. A single long write, such as a hang, does not
/// mark a disk as slow.
struct SlowWriteTracker {
    private static let slowThresholdSeconds = 1.0
    private static let slowCountMin = 5
    private static let sampleCountMax = 60

    /// For each sample, whether it was the first to see the then-current write as slow.
    private var samples: [Bool] = []
    private var previousSeconds = 0.0

    var isDiskSlow: Bool { samples.count(where: { $0 }) >= Self.slowCountMin }

    /// Call it once a second.
    ///
    /// - Parameter seconds: How long the current write has taken so far; 0 if there is none.
    mutating func sample(_ seconds: Double) {
        let isAlreadyCounted = previousSeconds > Self.slowThresholdSeconds && seconds > previousSeconds
        samples.append(seconds > Self.slowThresholdSeconds && !isAlreadyCounted)
        if samples.count > Self.sampleCountMax { samples.removeFirst() }
        previousSeconds = seconds
    }
}
