internal import Encodings

/// A point in time as all commands take it: a date and time with a zone, a day in UTC, a Unix time, or an age.
///
/// The meaning never depends on the machine's time zone or locale.
package struct Moment: Sendable {
    private enum Value {
        case absolute(millisecondsSince1970: Int64)
        case age(seconds: Int64)
        case startOfDay(daysAgo: Int)
    }

    private static let dayNames = ["today", "yesterday"]
    private static let millisecondsPerDay: Int64 = 86_400_000
    /// The end of the year 9999.
    package static let millisecondsMax: Int64 = 253_402_300_799_999

    private let value: Value

    package init(_ text: String) throws(InvalidValue) {
        try self.init(
            text, expecting: "a time like 2026-01-31T12:00:00Z, 2026-01-31 or yesterday, or an age like 1h30m")
    }

    /// - Parameter forms: Completes the error "is not ..." for text that has none of the known forms.
    package init(_ text: String, expecting forms: String) throws(InvalidValue) {
        let text = text.trimmed
        let ageText = text.lowercased().hasSuffix(" ago") ? String(text.dropLast(" ago".count)) : text
        if let daysAgo = Self.dayNames.firstIndex(of: text.lowercased()) {
            value = .startOfDay(daysAgo: daysAgo)
        } else if let age = try DurationText(ageText), age.seconds > 0 {
            value = .age(seconds: age.seconds)
        } else if let milliseconds = Self.unixTime(text) {
            value = .absolute(millisecondsSince1970: milliseconds)
        } else if let time = CalendarTime(text) {
            value = .absolute(millisecondsSince1970: try time.millisecondsSince1970())
        } else {
            throw InvalidValue("is not \(forms)")
        }
    }

    /// Parses an option's value.
    package init(_ text: String, option: String) throws(CommandFailure) {
        self = try RawSetting(text: text, origin: option).parse(Moment.init(_:))
    }

    package func millisecondsSince1970(now: Int64) -> Int64 {
        switch value {
        case .absolute(let milliseconds): milliseconds
        case .age(let seconds): now - seconds * 1_000
        case .startOfDay(let daysAgo): (now / Self.millisecondsPerDay - Int64(daysAgo)) * Self.millisecondsPerDay
        }
    }

    /// Nil for an age or a day's name, whose meaning depends on when it is read.
    package var absoluteMillisecondsSince1970: Int64? {
        if case .absolute(let milliseconds) = value { milliseconds } else { nil }
    }

    /// The spelling that is sent to a node. An age stays an age, so the node's clock resolves it.
    package var canonicalText: String {
        switch value {
        case .absolute(let time): UTCTime(millisecondsSince1970: min(max(time, 0), Self.millisecondsMax)).text
        case .age(let seconds): DurationText.text(seconds)
        case .startOfDay(let daysAgo): Self.dayNames[daysAgo]
        }
    }

    /// Parses seconds, milliseconds or microseconds since 1970, which their lengths tell apart. A shorter number needs
    /// `@`, since it may be an age without its unit.
    private static func unixTime(_ text: String) -> Int64? {
        var scanner = TextScanner(text)
        let isMarked = scanner.skip(oneOf: "@")
        let digits = scanner.takeDigits()
        if scanner.isAtEnd, [13, 16].contains(digits.count) { return Int64(digits.prefix(13)) }
        let fraction = scanner.takeFractionAsMilliseconds()
        guard scanner.isAtEnd, isMarked ? digits.count <= 10 : digits.count == 10 else { return nil }
        return Int64(digits).map { $0 * 1_000 + fraction }
    }
}
