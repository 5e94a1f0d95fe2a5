internal import Encodings
internal import Operator
internal import State

/// One delivery to one receiver. It is stored before it is sent, so that every attempt has the same ID and content.
struct Message: Codable, Equatable, Sendable {
    /// The `webhook-id`.
    var id = "msg_" + Receiver.newID()
    /// When the message was composed.
    let timestamp: String
    let events: [Event]
}

/// One item of a message. Its JSON form is what a webhook receives.
struct Event: Codable, Equatable, Sendable {
    enum Kind: String, Codable, Sendable {
        case findingBegan = "finding.began"
        case findingEnded = "finding.ended"
        case requestCreated = "request.created"
        case requestApproved = "request.approved"
        case requestDenied = "request.denied"
        case test
    }

    let type: Kind
    var finding: FindingSummary?
    var request: RequestSummary?
}

/// The part of a finding that may leave the cluster. It has neither text nor advice, since those can quote a function's
/// error or a database's answer.
struct FindingSummary: Codable, Equatable, Sendable {
    struct Key: Codable, Hashable, Sendable {
        let code: String
        let subject: String
    }

    /// The subject of the summary that stands for all unlisted findings of a code.
    static let othersSubject = "others"
    static let subjectByteCountMax = 256

    let code: String
    let severity: Finding.Severity
    let subject: String
    var expires: String?
    /// The number of unlisted findings that the summary stands for; nil if it is a single finding.
    var count: Int?
    /// True if the finding has returned soon after its end was announced; otherwise nil.
    var flapping: Bool?

    var key: Key { Key(code: code, subject: subject) }
}

extension Timestamp {
    /// RFC 3339, in whole seconds.
    var secondsText: String { UTCTime(millisecondsSince1970: millisecondsSince1970).text.prefix(19) + "Z" }
}

extension String {
    /// Replaces the middle of a longer text with an ellipsis. The end is kept, since it tells ARNs apart.
    func shortened(toByteCount limit: Int) -> String {
        guard utf8.count > limit else { return self }
        return String(decoding: utf8.prefix(limit / 2), as: UTF8.self) + "…"
            + String(decoding: utf8.suffix(limit / 2), as: UTF8.self)
    }
}
