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

    /// Resolves a ``Moment``.
    static func time(_ text: String, option: String, now: Timestamp = WallClock.now) throws(CommandFailure) -> Timestamp
    {
        let moment = try Moment(text, option: option)
        return Timestamp(millisecondsSince1970: moment.millisecondsSince1970(now: now.millisecondsSince1970))
    }
}
