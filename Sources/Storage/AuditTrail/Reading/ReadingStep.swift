/// The result of one step of reading a chain. Consecutive steps may be served from the files of different nodes.
package protocol ReadingStep: Codable, Sendable {
    /// An empty, final step.
    static var empty: Self { get }
    /// The node that wrote the records, if they come from a copy.
    var origin: UInt64? { get set }
    var gap: TrailGap? { get set }
    var isAtEnd: Bool { get }
    /// At the end of a forward read: the first record number that the chain does not have.
    var end: UInt64? { get }
    var hasDamage: Bool? { get }
    /// Whether the step skipped records whose loss an operator has accepted. That does not count as damage.
    var hasAcceptedLoss: Bool? { get }

    /// Marks the step as not final: reading continues at `record`, from other files.
    mutating func resume(at record: UInt64)
    /// Keeps the cursor from moving back before `record` when a copy ends earlier.
    mutating func clampCursor(at record: UInt64)
}

/// Describes records of one node that a search cannot return.
package struct TrailGap: Equatable, Codable, Sendable {
    package let node: UInt64
    /// For a failure, the text that follows "Records of node N may be missing: ". Otherwise full sentences.
    package let text: String
    /// Whether a later search may return more, because the records exist but are unreachable.
    package let isFailure: Bool

    package init(node: UInt64, text: String, isFailure: Bool) {
        self.node = node
        self.text = text
        self.isFailure = isFailure
    }
}
