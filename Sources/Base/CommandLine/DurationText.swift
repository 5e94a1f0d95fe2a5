/// A duration as all commands take and print it, such as `30m`, `1h30m` or `2 days`.
package struct DurationText: Sendable {
    private static let units: [(names: [String], seconds: Int64)] = [
        (["w", "week", "weeks"], 7 * 86_400), (["d", "day", "days"], 86_400),
        (["h", "hr", "hrs", "hour", "hours"], 3_600), (["m", "min", "mins", "minute", "minutes"], 60),
        (["s", "sec", "secs", "second", "seconds"], 1),
    ]
    /// Keeps arithmetic in milliseconds from overflowing.
    private static let secondsMax: Int64 = 100_000_000_000_000

    package private(set) var seconds: Int64 = 0

    /// Parses one or more numbers with units, from the largest unit to the smallest. The sum may be zero.
    ///
    /// - Returns: Nil for text that is no duration.
    /// - Throws: For the unit `M`, which is minutes in some programs, and months in systemd and Grafana.
    package init?(_ text: String) throws(InvalidValue) {
        var scanner = TextScanner(text.trimmed)
        var allowedUnits = Self.units[...]
        repeat {
            guard let number = Int64(scanner.take { $0.isNumber || "+-".contains($0) }) else { return nil }
            scanner.skipSpaces()
            let name = scanner.take(while: \.isLetter)
            guard let index = allowedUnits.firstIndex(where: { $0.names.contains(name.lowercased()) }),
                (0...(Self.secondsMax - seconds) / Self.units[index].seconds).contains(number)
            else { return nil }
            guard name != "M" else {
                throw InvalidValue(
                    "is ambiguous, since M can mean minutes or months; write \(number)m for minutes, or \(number * 30)d for months"
                )
            }
            seconds += number * Self.units[index].seconds
            allowedUnits = Self.units[(index + 1)...]
            scanner.skipSpaces()
        } while !scanner.isAtEnd
    }

    /// Parses an option's positive duration.
    package static func seconds(_ text: String, option: String, max: Int64 = .max) throws(CommandFailure) -> Int64 {
        try RawSetting(text: text, origin: option).parse { text throws(InvalidValue) in
            guard let duration = try DurationText(text), duration.seconds > 0 else {
                throw InvalidValue("is not a length of time like 30m, 1h30m or 2d")
            }
            guard duration.seconds <= max else { throw InvalidValue("is too long; give at most \(Self.text(max))") }
            return duration.seconds
        }
    }

    /// Formats a duration in the largest unit, up to days, that divides it evenly.
    package static func text(_ seconds: Int64) -> String {
        units.dropFirst().first { seconds % $0.seconds == 0 }.map { "\(seconds / $0.seconds)\($0.names[0])" } ?? ""
    }
}

extension SettingParser {
    /// Parses a number of seconds, or a duration.
    package static func seconds(in range: ClosedRange<Int>) -> (String) throws(InvalidValue) -> Int {
        count(ofUnit: 1, named: "seconds", in: range)
    }

    /// Parses a number of days, or a duration of whole days.
    package static func days(in range: ClosedRange<Int>) -> (String) throws(InvalidValue) -> Int {
        count(ofUnit: 86_400, named: "days", in: range)
    }

    private static func count(ofUnit unitSeconds: Int64, named unit: String, in range: ClosedRange<Int>)
        -> (String) throws(InvalidValue) -> Int
    {
        { text throws(InvalidValue) in
            if Int(text.trimmed) != nil { return try number(in: range)(text) }
            guard let duration = try DurationText(text), duration.seconds % unitSeconds == 0,
                range.contains(Int(duration.seconds / unitSeconds))
            else {
                throw InvalidValue(
                    "is not a whole number from \(range.lowerBound) to \(range.upperBound), "
                        + "or a length of time of that many \(unit)")
            }
            return Int(duration.seconds / unitSeconds)
        }
    }
}
