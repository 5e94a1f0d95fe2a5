/// Counts the writes of the last minute that took more than a second. One long write, such as a hang, does not make a disk slow.
struct SlowWrites {
    private static let secondsMax = 1.0
    private static let slowCountMin = 5
    private static let sampleCountMax = 60

    /// For each sample, whether it was the first to find a certain write slow.
    private var samples: [Bool] = []
    private var previousSeconds = 0.0

    var isDiskSlow: Bool { samples.count(where: { $0 }) >= Self.slowCountMin }

    /// Call it once a second.
    ///
    /// - Parameter seconds: How long the current write has taken so far; 0 if there is none.
    mutating func sample(_ seconds: Double) {
        let isCounted = previousSeconds > Self.secondsMax && seconds > previousSeconds
        samples.append(seconds > Self.secondsMax && !isCounted)
        if samples.count > Self.sampleCountMax { samples.removeFirst() }
        previousSeconds = seconds
    }
}
