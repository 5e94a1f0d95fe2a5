internal import ArgumentParser
internal import CommandLine
internal import Node
internal import Operator
internal import State
internal import Telemetry

/// The moment that a command restores.
enum RestorePoint: Equatable, Sendable {
    case latest
    case time(Timestamp)

    /// - Parameter option: The option's name, for the error message.
    init(_ text: String, option: String, now: Timestamp = WallClock.now) throws(CommandFailure) {
        self = text.trimmed.lowercased() == "latest" ? .latest : .time(try Self.time(text, option: option, now: now))
    }

    /// Parses a duration that is counted back from now, or RFC 3339. Also accepts a space in place of the `T`, and the
    /// forms that `date -Ins` and `snapshot schedule` print.
    static func time(_ text: String, option: String, now: Timestamp = WallClock.now) throws(CommandFailure) -> Timestamp
    {
        let trimmed = text.trimmed.uppercased()
        if let seconds = try? DurationText.seconds(trimmed.hasSuffix(" AGO") ? String(trimmed.dropLast(4)) : trimmed) {
            return now.adding(milliseconds: -seconds * 1_000)
        }
        var timeText = trimmed.replacing(" UTC", with: "Z").replacing(" ", with: "T").replacing(",", with: ".")
        if let minutesEnd = timeText.dropFirst(16).indices.first, timeText[minutesEnd] != ":" {
            timeText.insert(contentsOf: ":00", at: minutesEnd)
        }
        if let time = Timestamp(rfc3339: timeText) { return time }
        let cause =
            Timestamp(rfc3339: timeText + "Z") == nil
            ? "is not a time like 2026-01-31T12:00:00Z, or a duration like 10m or 1h30m"
            : "has no time zone; add Z for UTC, or an offset like +01:00"
        throw CommandFailure(description: "'\(text)' (\(option)) \(cause)")
    }
}
