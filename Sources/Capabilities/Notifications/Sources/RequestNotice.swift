internal import AccessRequests
internal import Identities
internal import SignIn
internal import State

/// The part of an access request that is announced.
struct RequestSummary: Codable, Equatable, Sendable {
    let id: String
    let account: String
    let person: String
    let right: String
    let pattern: String
    let reason: String
    let durationSeconds: Int64
    let approvers: String
    /// Who approved or denied the request.
    var decidedBy: String?
    /// The request's page in the console; nil while sign-in is disabled.
    var url: String?
}

/// A step of an access request, announced once to each receiver.
struct RequestNotice: Sendable {
    /// How long an undelivered decision is kept for a failing receiver.
    private static let decisionRetentionDays = 1
    private static let reasonByteCountMax = 500

    let type: Event.Kind
    let time: Timestamp
    let request: RequestSummary

    var key: String { "\(type == .requestCreated ? "c" : "d")\(request.id)" }

    /// Returns the pending requests and the recent decisions, oldest first. Blocks the calling thread.
    static func all(in store: StateStore, at now: Timestamp) throws -> [RequestNotice] {
        let publicURL = try store.signIn.settings()?.publicUrl
        let records = try store.accessRequests.open() + store.accessRequests.ended()
        return records.compactMap { RequestNotice($0, publicURL: publicURL) }
            .filter { $0.type == .requestCreated || now < $0.time.adding(days: decisionRetentionDays) }
            .sorted { $0.time < $1.time }
    }
}

extension RequestNotice {
    /// Nil for a request that lapsed or was withdrawn without a decision.
    fileprivate init?(_ record: AccessRequestRecord, publicURL: String?) {
        let decidedBy: String?
        if let approvedAt = record.approvedAt {
            (type, time, decidedBy) = (.requestApproved, approvedAt, record.approvedBy)
        } else if record.state == .denied, let endedAt = record.endedAt {
            (type, time, decidedBy) = (.requestDenied, endedAt, record.endedBy)
        } else if record.state == .pending {
            (type, time, decidedBy) = (.requestCreated, record.createdAt, nil)
        } else {
            return nil
        }
        let limit = FindingSummary.subjectByteCountMax
        request = RequestSummary(
            id: record.id, account: record.account.description,
            person: record.requester.name.shortened(toByteCount: limit), right: record.right.rawValue,
            pattern: record.pattern.shortened(toByteCount: 2 * limit),
            reason: record.reason.shortened(toByteCount: Self.reasonByteCountMax),
            durationSeconds: record.durationSeconds, approvers: record.approvers.shortened(toByteCount: limit),
            decidedBy: decidedBy?.shortened(toByteCount: limit),
            url: publicURL.map { "\($0)/console#/requests/\(record.id)" })
    }
}
