package import Keyring
package import Raft
import State

/// A change to the ``SealRecord``.
package enum SealCommand: Equatable, Sendable {
    /// Replaces the list of the given node's own (unshared) seals.
    case setOwnSeals(NodeID, [Seal])
    case addShared(Seal)
    case removeShared(name: String)
    /// Closes all nodes that are currently in the cluster.
    case close(number: UInt64)
}

/// The seals of a cluster. A node's keyring file is authoritative for its own seals. This record is authoritative for
/// the shared seals, and the files are synced to it.
package struct SealRecord: Equatable, Sendable {
    package var sharedSeals: [Seal] = []
    /// Each node's own seals, kept so that any node's seal can open a snapshot. A node is absent until it has reported
    /// its seals.
    package var ownSealsByNode: [NodeID: [Seal]] = [:]
    /// The number of the last `conclave operator close`. Close numbers only increase.
    package var closeNumber: UInt64 = 0
    /// The nodes that the last close applied to, whether or not they have been reopened since.
    package var closedNodes: [NodeID] = []

    package init() {}

    /// ``ownSealsByNode``, sorted by node ID.
    package var ownSealsSortedByNode: [(node: NodeID, seals: [Seal])] {
        ownSealsByNode.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }
    package var allSeals: [Seal] { sharedSeals + ownSealsSortedByNode.flatMap(\.seals) }

    /// - Parameter nodes: The active nodes.
    func applying(by command: SealCommand, nodes: [NodeID]) throws(SealFailure) -> SealRecord {
        var record = self
        switch command {
        case .setOwnSeals(let node, let seals):
            guard seals.count <= Seal.countMax else { throw .tooManySeals }
            record.ownSealsByNode[node] = seals
        case .addShared(let seal):
            guard !allSeals.contains(where: { $0.label.name == seal.label.name }) else { throw .sealNameTaken }
            guard sharedSeals.count < Seal.countMax else { throw .tooManySeals }
            record.sharedSeals.append(seal)
        case .removeShared(let name): record.sharedSeals.removeAll { $0.label.name == name }
        case .close(let number):
            record.closeNumber = max(closeNumber, number)
            record.closedNodes = nodes
        }
        if record.sharedSeals.isEmpty, let nodeWithoutSeals = nodes.first(where: { record.ownSealsByNode[$0] == [] }) {
            throw .lastSeal(nodeWithoutSeals)
        }
        return record
    }
}
