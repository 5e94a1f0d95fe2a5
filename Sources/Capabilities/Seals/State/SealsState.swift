internal import ByteCodec
package import LMDB
package import Raft
package import State

/// The replicated state of seals: one row of the `cluster` table.
enum SealsState {
    static let description = StateDescription(
        commands: [SealCommand.self], refusals: [SealFailure.self], rows: [SealRecord.self],
        comparisonRules: [
            // A node's own seals end with the node, which a restore removes.
            ComparisonRule(SealRecord.table.name, prefix: SealRecord.prefix) { _, row, _, _ in
                var record = SealRecord()
                record.sharedSeals = try row.map { try SealRecord(decoding: $0.span.bytes).sharedSeals } ?? []
                return RowSummary(type: "setting", name: "seals", attributes: ["shared seals": record.encoded])
            }
        ])
}

/// An observer that maintains its own state about the seals of nodes.
package protocol SealObserver: StateObserver {
    /// Called during `apply`, once the ``SealRecord`` holds all of the given node's own seals.
    func sealsWereReported(by node: NodeID, in transition: inout Transition, _ txn: inout WriteTransaction) throws
}
