package import Crypto
package import State

package import struct Raft.NodeID

/// Authenticates a joining node that presents a token of its orchestrator instead of a join token. Called on any
/// thread.
package protocol JoinAuthenticator: Sendable {
    /// Whether an active node has been unreachable from all members for long enough that another node may replace it.
    typealias IsLost = @Sendable (NodeID) async -> Bool

    /// - Parameter node: The joining node's description of itself.
    /// - Returns: The command that admits the node. Its outcome must be the node's ID, or a `ClusterFailure`.
    func admission(of node: NewNode, token: SecretBytes, now: Timestamp, isLost: IsLost) async throws(JoinRefusal)
        -> Command
}
