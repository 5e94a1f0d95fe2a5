internal import Keyring
internal import Node
internal import State

internal import struct Raft.NodeID

/// The cluster's current key term and the progress of a key rotation.
package struct KeysReport: Codable, Sendable {
    /// The term of the keys in use.
    package var term: UInt32
    /// The name of a ``Rekeying/Phase``.
    var phase: String
    var rowsDone: Int?
    var rowsTotal: Int?
    /// Nodes that have not done their part of the phase.
    var waitingFor: [UInt64]
    /// Describes the data that cannot be decrypted, if that blocks the rotation. The property's name is also its JSON
    /// key.
    var obstacle: String?
    /// When the last rotation ended, in seconds since 1970.
    var rotatedAt: Int64?
}

extension KeysReport {
    init(_ member: ClusterMember, store: StateStore, _ view: ClusterView) throws {
        let rekeying = try store.rekeying()
        let progress = try rekeying.sweepCursor.map(store.progress)
        term = store.keyring.currentTerm
        phase = "\(rekeying.phase)"
        rowsDone = progress?.done
        rowsTotal = progress?.total
        waitingFor =
            try member.registry().map {
                member.nodesPendingRekey(in: rekeying, of: $0, by: view.allStatuses).map(\.raw)
            } ?? []
        obstacle = rekeying.undecryptableRow
        rotatedAt = rekeying.finishedAt.map { $0.millisecondsSince1970 / 1_000 }
    }

    /// Describes the rotation's progress; nil if no rotation is running.
    var progressMessage: String? {
        if let obstacle {
            return "The key rotation is stuck, and the old keys stay: \(obstacle) cannot be decrypted. "
                + "Delete what is damaged, or replace this node if no other says so. Then run 'conclave operator rotate-keys' again."
        }
        guard let phaseDescription else { return nil }
        if let rowsDone, let rowsTotal { return "Key rotation: \(phaseDescription), \(rowsDone) of \(rowsTotal) rows." }
        let nodes = waitingFor.map { "\($0)" }.joined(separator: ", ")
        return "Key rotation: \(phaseDescription)."
            + (nodes.isEmpty ? "" : " It waits for node\(waitingFor.count == 1 ? "" : "s") \(nodes).")
    }

    private var phaseDescription: String? {
        switch Rekeying.Phase.allCases.first(where: { "\($0)" == phase }) {
        case .idle: nil
        case .asked: "making new keys"
        case .spreading: "handing out the new keys"
        case .rewrapping: "rewrapping"
        case .retiring: "retiring the old keys"
        case .cutting: "compacting the log"
        case .forgetting: "destroying the old keys"
        case nil: phase
        }
    }
}
