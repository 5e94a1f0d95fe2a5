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

    /// Parses RFC 3339, also with a space in place of the `T`, or a duration that is counted back from now.
    static func time(_ text: String, option: String, now: Timestamp = WallClock.now) throws(CommandFailure) -> Timestamp
    {
        if let seconds = try? DurationText.seconds(text) { return now.adding(milliseconds: -seconds * 1_000) }
        let timeText = text.trimmed.replacing(" ", with: "T")
        if let time = Timestamp(rfc3339: timeText) { return time }
        let cause =
            Timestamp(rfc3339: timeText + "Z") == nil
            ? "is not a time like 2026-01-31T12:00:00Z, or a duration like 10m"
            : "has no time zone; add Z for UTC, or an offset like +01:00"
        throw CommandFailure(description: "'\(text)' (\(option)) \(cause)")
    }
}
