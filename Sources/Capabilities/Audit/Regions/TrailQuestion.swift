internal import AuditTrail

/// Asks a paired region whether its trail has a record that matches. The answer contains no record. Sent as JSON, so
/// members may only be added.
struct TrailQuestion: Codable, Sendable {
    enum Finding: String, Codable, Sendable {
        case record
        /// The trail is whole in the period, and nothing in it matches.
        case noRecord
        case incompleteTrail
        case timedOut
    }

    struct Answer: Codable, Sendable {
        let finding: Finding
        /// When the answering region last took over from the asking one, in milliseconds since 1970.
        var promotedAt: Int64?
        /// True if the region has followed the sessions of ``TrailQuestion/keys``; otherwise nil.
        var includesKeySessions: Bool?
    }

    static let searchTimeoutMax = Swift.Duration.seconds(15)

    /// The question is repeated under the same ID until its search has ended.
    var id = UInt64.random(in: .min ... .max)
    let query: AuditQuery
    /// If set, a record matches only by the fields that this account may see.
    let viewerAccount: String?
    /// The access keys among the query's callers. A session of theirs that only ``KeySessions`` finds counts as a match.
    var keys: [String]?

    /// Limits the search in the answering region. Without a period, a timeout only yields a note, which is not worth
    /// a wait.
    var searchTimeout: Swift.Duration { query.hasPeriod ? Self.searchTimeoutMax : .milliseconds(500) }
    /// Limits the wait in the asking region.
    var answerTimeout: Swift.Duration { query.hasPeriod ? searchTimeout + .seconds(4) : .milliseconds(1_200) }
}

extension AuditQuery {
    var hasPeriod: Bool { since != .min || until != .max }
}
