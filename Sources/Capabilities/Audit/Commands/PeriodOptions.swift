internal import ArgumentParser
internal import CommandLine
internal import Telemetry

/// The period of a report from the audit trail.
package struct PeriodOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "The start of the period: 2026-01-31 (days begin at 00:00 UTC), 2026-01-31T12:00:00Z, or an age: 12h, 90d. (default: 30d)",
            valueName: "time"))
    var since: String?

    @Option(help: ArgumentHelp("The period ends before this time. (default: now)", valueName: "time"))
    var until: String?

    package init() {}

    package var isGiven: Bool { since != nil || until != nil }

    /// Returns the bounds as queries take them.
    package func bounds() throws -> (since: String, until: String?) {
        let start = try Moment(since ?? "30d", option: "--since")
        let end = try until.map { try Moment($0, option: "--until") }
        if let since { try Self.refusePossibleMonths(since, option: "--since") }
        if let until { try Self.refusePossibleMonths(until, option: "--until") }
        let now = WallClock.milliseconds
        if since == nil, let end, end.millisecondsSince1970(now: now) <= start.millisecondsSince1970(now: now) {
            throw CommandFailure("--until is before the default start, 30 days ago; give --since too")
        }
        return (start.canonicalText, end?.canonicalText)
    }

    /// Returns a period as reports name it.
    package static func text(since: String, until: String?) -> String {
        "since \(since)" + (until.map { ", before \($0)" } ?? "")
    }

    /// A report is about months more often than about a few minutes, and `--unused` would list nearly all.
    private static func refusePossibleMonths(_ text: String, option: String) throws(CommandFailure) {
        guard text.trimmed.hasSuffix("m"), let count = Int(text.trimmed.dropLast()), (1...24).contains(count) else {
            return
        }
        throw CommandFailure(
            "'\(text.trimmed)' (\(option)) is ambiguous; write \(count)min for minutes, or \(count * 30)d for months")
    }
}
