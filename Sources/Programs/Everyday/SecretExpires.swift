internal import AWSClient
internal import ArgumentParser
internal import CommandLine
internal import Encodings
internal import JSON
internal import SecretReader
internal import Telemetry

struct SecretExpires: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "expires", abstract: "Set or remove the date at which a secret expires.",
        discussion: """
            'conclave status' warns before the date; an expired secret stays readable. The date is stored in the tag \
            conclave:expires, and overrides that of a certificate or token in the value. The command needs the right \
            secretsmanager:TagResource, which a --write grant does not include.

            Example:
              conclave secret expires prod/shop/API_KEY 2030-12-31
              conclave secret expires prod/shop/API_KEY never
            """)
    private static let tagKey = "conclave:expires"
    private static let never = "never"

    private struct Outcome: Encodable {
        let secret: String
        /// A time in RFC 3339, or `never`.
        let expires: String
    }

    @Argument(help: "Name or ARN of the secret.", completion: .secretName)
    var secret: String

    @Argument(help: "A day in UTC like 2030-12-31, a time with its zone, a time from now like 90d, or 'never'.")
    var date: String

    @OptionGroup var options: ClientOptions

    func run() async throws {
        let now = WallClock.milliseconds
        let end = try parseDate(now: now)
        let time = end.map { UTCTime(millisecondsSince1970: $0).text.prefix(19) + "Z" }.map { String($0) }
        var secret = try SingleSecretClient(self.secret, options)
        let answer = try await secret.client.call("TagResource", isIdempotent: true) { json in
            json.member("SecretId", self.secret)
            json.array("Tags", [time ?? Self.never]) { json, value in
                json.object { json in
                    json.member("Key", Self.tagKey)
                    json.member("Value", value)
                }
            }
        }
        do { _ = try await secret.checkResponse(answer) } catch {
            guard answer.code == SingleSecretClient.accessDeniedCode else { throw error }
            throw CommandFailure(
                "\(error)\nThe date is a tag, and a --write grant does not allow tags. An administrator can run this command, "
                    + "or allow you secretsmanager:TagResource for the key \(Self.tagKey).")
        }
        let outcome = Outcome(secret: self.secret, expires: time ?? Self.never)
        let text =
            end.map { "\($0 > now ? "expires" : "expired") at \(outcome.expires)" }
            ?? "never expires, even if its value is a certificate or token with a date"
        try CommandReport(outcome, text: "\(self.secret) \(text).\n").print(as: options.format)
    }

    /// Unlike in other commands, a duration counts forward from now.
    ///
    /// - Returns: Milliseconds since 1970; nil for `never`.
    private func parseDate(now: Int64) throws(CommandFailure) -> Int64? {
        try RawSetting(text: date, origin: "DATE").parse { text throws(InvalidValue) -> Int64? in
            let word = text.trimmed.lowercased()
            if word == Self.never { return nil }
            let end: Int64
            if word == "tomorrow" {
                end = try Moment("today").millisecondsSince1970(now: now + 86_400_000)
            } else if let duration = try DurationText(String(text.trimmed.trimmingPrefix("in "))) {
                end = now + duration.seconds * 1_000
            } else {
                let moment = try Moment(
                    text,
                    expecting: "a date like 2030-12-31 or 2030-12-31T12:00:00Z, a time from now like 90d, or 'never'")
                end = moment.millisecondsSince1970(now: now)
            }
            guard (0...Moment.millisecondsMax).contains(end) else {
                throw InvalidValue("is not between the years 1970 and 9999; for no expiry, write 'never'")
            }
            return end
        }
    }
}
