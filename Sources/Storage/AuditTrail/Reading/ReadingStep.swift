/// What one step of reading a chain gives. Consecutive steps may come from the files of different nodes.
package protocol ReadingStep: Codable, Sendable {
    /// An empty step, which is the last.
    static var nothing: Self { get }
    /// The node whose records these are, if they come from a copy.
    var origin: UInt64? { get set }
    var gap: TrailGap? { get set }
    var isAtEnd: Bool { get }
    /// At the end of a chain that is read forward: the number of the first record that it does not have.
    var end: UInt64? { get }
    var hasDamage: Bool? { get }
    /// Whether records were passed over whose loss an operator has accepted. That is not damage. Nil from a node before release 0.10.0.
    var hasAcceptedLoss: Bool? { get }

    /// The chain does not end here: other files have more.
    mutating func goOn(at record: UInt64)
    /// Keeps the reader from going back behind that record, where a copy ends before it.
    mutating func stay(at record: UInt64)
}

/// What a search cannot show of one node.
package struct TrailGap: Equatable, Codable, Sendable {
    package let node: UInt64
    /// For a failure, what follows "Records of node N may be missing: ". Otherwise whole sentences.
    package let text: String
    /// Whether a later search may show more: the records exist, and are out of reach.
    package let isFailure: Bool

    package init(node: UInt64, text: String, isFailure: Bool) { (self.node, self.text, self.isFailure) = (node, text, isFailure) }
}
