internal import CommandLine
internal import Encodings

/// A role to assume, with the parameters of its session.
package struct AssumedRole: Equatable, Sendable {
    package let arn: String
    /// Nil for the client's default.
    var sessionName: String?
    var externalID: String?
    var durationSeconds: Int?

    var account: String { ARN(arn)?.account ?? "" }

    static func parseDuration(_ text: String) throws(InvalidValue) -> Int {
        guard let seconds = Int(text), (900...43_200).contains(seconds) else {
            throw InvalidValue("is not a number of seconds from 900 to 43200")
        }
        return seconds
    }
}
