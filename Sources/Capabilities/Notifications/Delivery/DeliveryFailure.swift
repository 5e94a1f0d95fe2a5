internal import Crypto
internal import FoundationEssentials
internal import HTTPClient

/// Why a receiver has not accepted a message. It quotes only known error codes, since a response can echo the URL.
struct DeliveryFailure: Error, CustomStringConvertible {
    let description: String
    /// Whether the message's content may be the cause, so that another message could be accepted.
    var isRefusal = false
    /// Whether an overloaded receiver causes the same refusal: a 5xx status, a reset or a timeout.
    var mayBeTransient = false
    var retryAfter: Duration?
}

extension DeliveryFailure {
    private static let retryAfterSecondsMax = 3_600
    private static let goneStatus = 410
    /// The error statuses that describe the receiver's condition, whatever the message. The other 5xx statuses can
    /// come from a handler that fails on one message.
    private static let unavailableStatuses: Set = [408, goneStatus, 429, 503]
    /// Slack's documented errors.
    private static let knownErrorCodes: Set = [
        "action_prohibited", "channel_is_archived", "channel_not_found", "invalid_auth", "invalid_payload",
        "invalid_token", "no_active_hooks", "no_service", "no_service_id", "no_team", "no_text",
        "posting_to_general_channel_denied", "team_disabled", "user_not_found",
    ]
    private static let htmlTags = ["<!doctype html", "<html", "<head", "<body", "<form", "<meta", "<script"]

    /// Returns nil if the response means that the message was accepted.
    ///
    /// A 2xx response of a chat service fails only if its body is a recognized error. No particular body is required,
    /// since each service that takes Slack's format confirms differently.
    init?(_ response: ClientResponse, from host: String, kind: Receiver.Kind) {
        let body = response.body.withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
        let text = body.drop { $0.isWhitespace || $0 == "\u{FEFF}" }.lowercased()
        let json = try? JSONDecoder().decode(ChatResponse.self, from: Data(body.utf8))
        let errorCode = json?.error ?? String(text.prefix { !$0.isWhitespace })
        let knownError = Self.knownErrorCodes.contains(errorCode) ? " (\(errorCode))" : ""
        var status = response.status
        let detail: String
        if !(200..<300).contains(status) {
            detail = (300..<400).contains(status) ? ", and no redirect is followed" : knownError
        } else if kind == .webhook {
            return nil
        } else if text.hasPrefix("<"), Self.htmlTags.contains(where: { text.firstRange(of: $0) != nil }) {
            detail = ", but with a web page, such as that of a sign-in or a firewall"
        } else if !text.hasPrefix("{"), let teamsStatus = Self.teamsStatus(in: text) {
            status = teamsStatus
            detail = ", but reports the error \(status) of Teams"
        } else if json?.isFailure == true || !knownError.isEmpty || text.hasPrefix("webhook message delivery failed") {
            detail = ", but reports a failure\(knownError)"
        } else {
            return nil
        }
        // Standard Webhooks asks to stop after a 410. A rare retry lets a reopened channel resume by itself.
        let delay = status == Self.goneStatus ? Self.retryAfterSecondsMax : response.retryAfter.flatMap { Int($0) }
        self.init(
            description: "\(host) answers with status \(response.status)\(detail)",
            isRefusal: !Self.unavailableStatuses.contains(status), mayBeTransient: status >= 500,
            retryAfter: delay.map { .seconds(min(max($0, 0), Self.retryAfterSecondsMax)) })
    }

    /// Returns the status that a Teams connector wraps in a 200 response. Connectors also take Slack's format.
    private static func teamsStatus(in text: String) -> Int? {
        text.firstRange(of: "teams endpoint returned http error ").flatMap { Int(text[$0.upperBound...].prefix(3)) }
    }
}

/// A JSON response. Slack's API reports its result in `ok`, and Rocket.Chat in `success`.
private struct ChatResponse: Decodable {
    private enum CodingKeys: CodingKey { case ok, success, error }

    let isFailure: Bool
    let error: String?

    /// Ignores a member of another type, since the services share no schema.
    init(from decoder: any Decoder) throws {
        let members = try decoder.container(keyedBy: CodingKeys.self)
        isFailure = [CodingKeys.ok, .success].contains { (try? members.decode(Bool.self, forKey: $0)) == false }
        error = try? members.decode(String.self, forKey: .error)
    }
}
