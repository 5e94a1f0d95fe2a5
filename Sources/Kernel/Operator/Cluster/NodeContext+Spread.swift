internal import Node
internal import State

extension NodeContext {
    /// Returns when every node that answers sees what this one has applied, so that all of them take a new key, and none takes a revoked one.
    ///
    /// - Returns: Nil, or a sentence about those that have not.
    package func spread() async throws -> String? {
        let index = member.node.applier.appliedIndex
        // A node that has died still counts for some seconds.
        for _ in 0..<200 {
            if try await member.look().others.allSatisfy({ $0.integrity?.damage != nil || $0.visible ?? $0.applied >= index }) { return nil }
            try await Task.sleep(for: .milliseconds(50))
        }
        return "the cluster has done it, but a node that is behind has not heard of it yet; run the command again to see whether it has"
    }
}
