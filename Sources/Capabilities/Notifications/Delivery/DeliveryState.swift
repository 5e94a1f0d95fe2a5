internal import State

/// What was announced to one receiver. The next message is the difference between this and an ``Observation``.
///
/// Stored as JSON, so new members must be optional.
struct DeliveryState: Codable, Equatable, Sendable {
    struct EndedFinding: Codable, Equatable, Sendable {
        let key: FindingSummary.Key
        /// In milliseconds since 1970.
        let endedAt: Int64
    }

    /// An event that was redacted or dropped, because the receiver refused it.
    struct Refusal: Codable, Equatable, Sendable {
        /// The event's type, and the finding's code or the request's ID.
        let event: String
        let reason: String
        let isDropped: Bool
        /// In milliseconds since 1970.
        let refusedAt: Int64
    }

    /// The findings whose beginning is announced, and whose end is not.
    var openFindings: [FindingSummary] = []
    /// The most recently announced ends and lowered counts, to recognize flapping.
    var endedFindings: [EndedFinding] = []
    /// The keys of the announced ``RequestNotice``s that the source still reports.
    var requestKeys: [String]?
    /// The message that the receiver has not accepted yet. The other members already include its events.
    var pendingMessage: Message?
    /// Kept for ``Timing/refusalRetention``, so that its finding survives a change of leader.
    var lastRefusal: Refusal?
    /// The timeline that saved this state; nil for the founding one.
    var timeline: String?
    /// The open findings that came from a backup. They are announced again, since the original may have announced
    /// their end after the backup was made.
    var restoredFindings: [FindingSummary.Key]?

    /// Returns the state with which a cluster on this timeline continues.
    func continued(on id: TimelineID) -> Self {
        guard timeline ?? TimelineID.founding.description != id.description else { return self }
        var state = self
        state.timeline = id.description
        state.restoredFindings = openFindings.map(\.key)
        return state
    }
}
