// The steps of resuming a restored cluster that one capability needs from another, which it cannot import. Find them
// with `NodeContext.capability(_:)`.

/// The capability that makes a restored cluster the successor.
package protocol SuccessionDeclarer {
    /// Records the operator's word that the original is gone. Does nothing in a cluster that no restore has paused.
    ///
    /// - Throws: If a paired region refuses the succession.
    func declareSuccession() async throws
}

/// The capability whose backup schedule a restore drops.
package protocol BackupResumer {
    /// The dropped schedule, as the options that would set it; nil if there is none, or another was set since.
    func droppedSchedule(on node: NodeContext) throws -> String?

    /// Why this node has nowhere to save snapshots; nil if it has.
    var snapshotStoreProblem: String? { get }

    /// Sets the dropped schedule again, if there is one.
    func resumeSchedule(on node: NodeContext) async throws
}
