internal import ByteCodec
package import LMDB
package import Raft
package import State

/// The replicated state of seals: one row of the `cluster` table.
enum SealsState {
    static let description = StateDescription(commands: [SealCommand.self], refusals: [SealFailure.self])
}

extension StateKeys {
    /// The key of the ``SealRecord`` row.
    static let seals = ShortBytes { $0.write(raw: "seals".utf8.span.bytes) }
}

/// An observer that maintains its own state about the seals of nodes.
package protocol SealObserver: StateObserver {
    /// Called during `apply`, once the ``SealRecord`` holds all of the given node's own seals.
    func sealsWereReported(by node: NodeID, in transition: inout Transition, _ txn: inout WriteTransaction) throws
}
