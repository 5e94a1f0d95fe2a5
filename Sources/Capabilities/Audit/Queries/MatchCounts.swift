internal import AuditRecords

/// A histogram of matching records by time interval.
struct MatchCounts {
    struct Interval: Codable, Equatable, Sendable {
        /// The interval's zero-based index.
        let number: Int64
        var matches = 0
        /// The number of matches that were denied, wholly or in part.
        var denied = 0
    }

    private let start: Int64
    private let intervalMilliseconds: Int64
    private var intervalsByNumber: [Int64: Interval] = [:]

    /// - Parameter start: The start of interval 0, in milliseconds since 1970.
    init(from start: Int64, seconds: Int) {
        self.start = start
        intervalMilliseconds = Int64(seconds) * 1_000
    }

    /// The number of intervals with at least one match.
    var count: Int { intervalsByNumber.count }
    var intervals: [Interval] { intervalsByNumber.values.sorted { $0.number < $1.number } }

    mutating func add(_ fields: AuditFields, at time: Int64) {
        // Wrapping subtraction, because the start may come from a page token, in which a client can put any number.
        let number = (time &- start) / intervalMilliseconds
        var interval = intervalsByNumber[number] ?? Interval(number: number)
        interval.matches += 1
        if fields.values(.outcome).contains(AuditOutcome.denied.rawValue) { interval.denied += 1 }
        intervalsByNumber[number] = interval
    }
}
