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
    /// True for the test message of a ``RefusalPolicy``; otherwise nil.
    var isProbe: Bool?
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

    /// The event without any text that a user may have chosen.
    var redacted: Event {
        let placeholder = "redacted"
        var event = self
        if finding?.count == nil { event.finding?.subject = placeholder }
        event.request = request.map {
            RequestSummary(
                id: $0.id, account: $0.account, person: placeholder, right: $0.right, pattern: placeholder,
                reason: placeholder, durationSeconds: $0.durationSeconds, approvers: placeholder,
                decidedBy: $0.decidedBy == nil ? nil : placeholder, url: $0.url)
        }
        return event
    }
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
    var subject: String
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
        func countFittingHalf(_ characters: some Sequence<Character>) -> Int {
            var byteCount = 0
            return characters.prefix { character in
                byteCount += character.utf8.count
                return byteCount <= limit / 2
            }.count
        }
        return "\(prefix(countFittingHalf(self)))…\(suffix(countFittingHalf(reversed())))"
    }
}
