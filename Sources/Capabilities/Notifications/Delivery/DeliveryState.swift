/// What was announced to one receiver. The next message is the difference between this and an ``Observation``.
///
/// Stored as JSON, so new members must be optional.
struct DeliveryState: Codable, Equatable, Sendable {
    struct EndedFinding: Codable, Equatable, Sendable {
        let key: FindingSummary.Key
        /// In milliseconds since 1970.
        let endedAt: Int64
    }

    /// The findings whose beginning is announced, and whose end is not.
    var openFindings: [FindingSummary] = []
    /// The most recently announced ends and lowered counts, to recognize flapping.
    var endedFindings: [EndedFinding] = []
    /// The keys of the announced ``RequestNotice``s that the source still reports.
    var requestKeys: [String]?
    /// The message that the receiver has not accepted yet. The other members already include its events.
    var pendingMessage: Message?
}
