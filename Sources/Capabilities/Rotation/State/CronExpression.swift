internal import Encodings

/// `cron(Minutes Hours Day-of-month Month Day-of-week Year)` as Secrets Manager supports it (behaviour 3.13): whole
/// hours only, every year, in UTC.
struct CronExpression: Sendable {
    /// Days of the week are numbered from 1 (Sunday).
    private enum DaySelector {
        case ofMonth([Int])
        case lastOfMonth
        case ofWeek([Int])
        /// The nth such weekday of the month, as in `SUN#2`.
        case nth(Int, weekday: Int)
        /// The last such weekday of the month, as in `SUNL`.
        case last(weekday: Int)
    }

    /// Bounds the search. The rarest day that an expression can match, a fifth Sunday in February, occurs at least once
    /// in 40 years.
    private static let daysSearchedMax: Int64 = 41 * 366

    /// Sorted in ascending order.
    let hours: [Int]
    private let months: [Int]
    private let days: DaySelector

    /// - Parameter fields: The fields between the parentheses, in upper case.
    init(_ fields: [Substring]) throws(ScheduleError) {
        guard fields.count == 6 else { throw ScheduleError("A cron expression has six fields.") }
        guard Int(fields[0]) == 0 else { throw ScheduleError("Minutes must be 0.") }
        guard fields[5] == "*" else { throw ScheduleError("Year must be *.") }
        guard (fields[2] == "?") != (fields[4] == "?") else {
            throw ScheduleError("Exactly one of Day-of-month and Day-of-week must be ?.")
        }
        hours = try CronField.hours.values(fields[1])
        months = try CronField.months.values(fields[3])
        days = fields[2] == "?" ? try Self.days(ofWeek: fields[4]) : try Self.days(ofMonth: fields[2])
    }

    private static func days(ofMonth text: Substring) throws(ScheduleError) -> DaySelector {
        if text == "L" { return .lastOfMonth }
        if text.hasSuffix("L"), CronField.weekdays.names.contains(text.dropLast()) { return try days(ofWeek: text) }
        return .ofMonth(try CronField.days.values(text))
    }

    private static func days(ofWeek text: Substring) throws(ScheduleError) -> DaySelector {
        if text == "L" { return .ofWeek([7]) }
        if text.hasSuffix("L") { return .last(weekday: try CronField.weekdays.value(text.dropLast())) }
        let parts = text.split(separator: "#", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2 else { return .ofWeek(try CronField.weekdays.values(text)) }
        guard let count = Int(parts[1]), (1...5).contains(count) else {
            throw ScheduleError("The number after # must be 1 to 5.")
        }
        return .nth(count, weekday: try CronField.weekdays.value(parts[0]))
    }

    /// Returns the first matching hour after `hour`, both counted from 1970. Returns nil if no day ever matches, as
    /// with February 30.
    func nextHour(after hour: Int64) -> Int64? {
        for day in hour / 24...hour / 24 + Self.daysSearchedMax where matches(day) {
            if let matchingHour = hours.lazy.map({ day * 24 + Int64($0) }).first(where: { $0 > hour }) {
                return matchingHour
            }
        }
        return nil
    }

    private func matches(_ day: Int64) -> Bool {
        let date = CivilDate(daysSince1970: day)
        guard months.contains(date.month) else { return false }
        // 1970 began on a Thursday.
        let dayOfWeek = Int((day + 4) % 7) + 1
        return switch days {
        case .ofMonth(let days): days.contains(date.day)
        case .lastOfMonth: CivilDate(daysSince1970: day + 1).day == 1
        case .ofWeek(let days): days.contains(dayOfWeek)
        case .nth(let count, let weekday): dayOfWeek == weekday && (date.day + 6) / 7 == count
        case .last(let weekday): dayOfWeek == weekday && CivilDate(daysSince1970: day + 7).month != date.month
        }
    }
}

/// A cron field whose values are numbers in a range, optionally with names.
private struct CronField {
    static let hours = CronField(title: "Hours", range: 0...23)
    static let days = CronField(title: "Day-of-month", range: 1...31)
    static let months = CronField(
        title: "Month", range: 1...12, names: "JAN FEB MAR APR MAY JUN JUL AUG SEP OCT NOV DEC".split(separator: " "))
    static let weekdays = CronField(
        title: "Day-of-week", range: 1...7, names: "SUN MON TUE WED THU FRI SAT".split(separator: " "))

    let title: String
    let range: ClosedRange<Int>
    var names: [Substring] = []

    func value(_ text: Substring) throws(ScheduleError) -> Int {
        guard let value = names.firstIndex(of: text).map({ $0 + 1 }) ?? Int(text), range.contains(value) else {
            throw ScheduleError("\(title) must be \(range.lowerBound) to \(range.upperBound).")
        }
        return value
    }

    /// Parses a comma-separated list into sorted, unique values.
    func values(_ text: Substring) throws(ScheduleError) -> [Int] {
        var selected: [Int] = []
        for item in text.split(separator: ",", omittingEmptySubsequences: false) {
            selected += try values(ofItem: item)
        }
        return range.filter(selected.contains)
    }

    /// Parses one list item: `*`, `3`, `3-5` or `FRI-MON`, optionally with a step such as `/2`.
    private func values(ofItem text: Substring) throws(ScheduleError) -> [Int] {
        let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        let hasStep = parts.count == 2
        guard let step = hasStep ? Int(parts[1]) : 1, (1...range.count).contains(step) else {
            throw ScheduleError("The step of \(title) must be 1 to \(range.count).")
        }
        var first = range.lowerBound
        var last = range.upperBound
        if parts[0] != "*", !(hasStep && parts[0].isEmpty) {
            let bounds = parts[0].split(separator: "-", maxSplits: 1, omittingEmptySubsequences: false)
            first = try value(bounds[0])
            if bounds.count == 2 || !hasStep { last = try value(bounds[bounds.count - 1]) }
        }
        return stride(from: first, through: last < first ? last + range.count : last, by: step).map {
            $0 > range.upperBound ? $0 - range.count : $0
        }
    }
}
