package import State

/// AWS's `RotationRules`: when a secret is rotated, as its owner specified it.
package struct RotationRules: Equatable, Sendable {
    package var days: UInt16?
    package var expression: String?
    /// The length of a rotation window, such as `3h`.
    package var duration: String?

    package init(days: UInt16? = nil, expression: String? = nil, duration: String? = nil) {
        self.days = days
        self.expression = expression
        self.duration = duration
    }
}

/// Explains in one sentence why rotation rules are invalid.
package struct ScheduleError: Error, Equatable {
    package let reason: String

    init(_ reason: String) { self.reason = reason }
}

/// Parsed rotation rules: the windows in which rotations start (behaviour 3.13). `apply` depends on the results, so
/// changing them requires a new feature level.
package struct RotationSchedule: Sendable {
    private enum Recurrence {
        case days(Int64)
        case hours(Int64)
        case seconds(Int64)
        case cron(CronExpression)
    }

    private static let secondsPerHour: Int64 = 3_600
    private static let secondsPerDay = 24 * secondsPerHour
    static let hoursApartMin: Int64 = 4
    static let daysApartMax: Int64 = 1_000

    private let recurrence: Recurrence
    private let windowSeconds: Int64

    package init(_ rules: RotationRules) throws(ScheduleError) {
        recurrence =
            if let expression = rules.expression { try Self.parseExpression(expression) } else {
                try Self.rate(Int64(rules.days ?? 0), "DAYS")
            }
        let (defaultSeconds, maxSeconds) = try Self.windowSeconds(of: recurrence)
        let requestedSeconds = rules.duration.map { Int64(UInt8($0.dropLast()) ?? 0) * Self.secondsPerHour }
        guard requestedSeconds != 0 else { throw ScheduleError("Duration must be at least 1h.") }
        windowSeconds = requestedSeconds ?? defaultSeconds
        guard windowSeconds <= maxSeconds else {
            throw ScheduleError("The rotation window must not extend into the next window or the next UTC day.")
        }
    }

    private static func parseExpression(_ expression: String) throws(ScheduleError) -> Recurrence {
        let words = expression.dropFirst("rate(".count).dropLast().uppercased().split(separator: " ")
        if expression.hasPrefix("cron("), expression.hasSuffix(")") {
            let cron = try CronExpression(words)
            guard cron.nextHour(after: 0) != nil else { throw ScheduleError("No year has such a day.") }
            return .cron(cron)
        }
        guard expression.hasPrefix("rate("), expression.hasSuffix(")"), words.count == 2, let count = Int32(words[0])
        else {
            throw ScheduleError("Write it like rate(10 days) or cron(0 16 ? * SAT *).")
        }
        return try rate(Int64(count), words[1])
    }

    private static func rate(_ count: Int64, _ unit: Substring) throws(ScheduleError) -> Recurrence {
        switch (unit.hasSuffix("S") ? unit.dropLast() : unit, count) {
        case ("DAY", 1...daysApartMax): .days(count)
        case ("HOUR", hoursApartMin...24 * daysApartMax): .hours(count)
        case ("SECOND", 1...secondsPerDay): .seconds(count)
        default: throw rateOutOfRange
        }
    }

    package static let rateOutOfRange = ScheduleError("A rate must be in hours or days, from 4 hours to 1000 days.")

    private static func windowSeconds(of recurrence: Recurrence) throws(ScheduleError) -> (usual: Int64, longest: Int64)
    {
        switch recurrence {
        case .days: return (secondsPerDay, secondsPerDay)
        case .hours(let count): return (secondsPerHour, min(count * secondsPerHour, secondsPerDay))
        case .seconds(let count): return (count, count)
        case .cron(let cron):
            let restOfDay = secondsPerDay - Int64(cron.hours[cron.hours.count - 1]) * secondsPerHour
            guard let gap = zip(cron.hours, cron.hours.dropFirst()).map({ Int64($1 - $0) }).min() else {
                return (restOfDay, restOfDay)
            }
            guard gap >= hoursApartMin else { throw ScheduleError("Rotations must be at least 4 hours apart.") }
            return (secondsPerHour, min(gap * secondsPerHour, restOfDay))
        }
    }

    /// Whether the rate is in seconds. AWS does not support that; it exists for testing.
    package var isRateInSeconds: Bool { if case .seconds = recurrence { true } else { false } }

    /// Whether the rate is in days. Days count from the last new value, whether or not a rotation wrote it.
    var isRateInDays: Bool { if case .days = recurrence { true } else { false } }

    /// The window that follows a rotation at `time`, from its first second to its last.
    package func window(after time: Timestamp) -> ClosedRange<Timestamp> {
        let start = windowStart(after: time.millisecondsSince1970 / 1_000)
        return Timestamp(
            millisecondsSince1970: start * 1_000)...Timestamp(
                millisecondsSince1970: (start + windowSeconds - 1) * 1_000)
    }

    /// Days between the next two windows, at least one. Reported as `AutomaticallyAfterDays` when the rules have an
    /// expression.
    package func daysApart(after time: Timestamp) -> Int64 {
        let first = windowStart(after: time.millisecondsSince1970 / 1_000)
        return max(1, (windowStart(after: first) - first) / Self.secondsPerDay)
    }

    private func windowStart(after second: Int64) -> Int64 {
        let hour = Self.secondsPerHour
        let day = Self.secondsPerDay
        let midnight = second / day * day
        return switch recurrence {
        case .days(let count): midnight + count * day
        case .hours(let count) where count > 24: (second / hour + count) * hour
        case .hours(let count): midnight + min(((second - midnight) / hour / count + 1) * count * hour, day)
        case .seconds(let count): (second / count + 1) * count
        case .cron(let cron):
            cron.nextHour(after: second / hour).map { $0 * hour } ?? Timestamp.latestMilliseconds / 1_000
        }
    }
}
