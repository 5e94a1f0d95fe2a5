internal import CommandLine
internal import Node
internal import State

extension NodeContext {
    /// Waits until every responding node sees what this node has applied, so that all of them accept a new key and
    /// reject a revoked one.
    ///
    /// - Throws: `CommandFailure` if some node still lags.
    package func waitForPropagation() async throws {
        let index = member.node.applier.appliedIndex
        // A node that has just died still counts as responding for a few seconds.
        for _ in 0..<200 {
            if try await member.refreshView().peerStatuses.allSatisfy({
                $0.integrity.damage != nil || $0.visible ?? $0.applied >= index
            }) {
                return
            }
            // The index may be that of a client's new value, which a peer would commit only after some seconds.
            member.requestCommits()
            try await Task.sleep(for: .milliseconds(50))
        }
        throw CommandFailure(
            "the cluster has done it, but a node that is behind has not heard of it yet; run the command again to see whether it has"
        )
    }
}
