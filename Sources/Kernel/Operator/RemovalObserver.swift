/// A ``Capability`` that keeps data on individual nodes, outside the replicated state.
package protocol RemovalObserver: Sendable {
    /// Called before an operator removes a node, to save the data that only that node has.
    ///
    /// - Returns: Warnings for the operator about data that could not be saved. The node is removed regardless.
    /// - Throws: ``CommandFailure`` to refuse the removal.
    func prepareRemoval(of node: UInt64) async throws -> [String]
}

/// The answer to ``RemoveNodeRequest``.
struct RemovalReport: Codable {
    var warnings: [String] = []
}
