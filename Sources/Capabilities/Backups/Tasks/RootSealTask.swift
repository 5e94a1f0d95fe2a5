internal import Keyring
internal import Logging
internal import Node
internal import Operator
internal import Seals
internal import State

/// Registers the root key as wrapped by this node's seal, so that this seal can open the snapshots of every node.
///
/// Only a cluster at the level of release 0.5 needs this. From release 0.6 on, the `SealRecord` has the seals of all
/// nodes.
struct RootSealTask: Sendable {
    let node: NodeContext

    private var level: FeatureLevel { node.member.node.board.featureLevel }

    /// Runs until it is cancelled or the cluster reaches level `v0_6`.
    func run() async {
        await PeriodicTask("register its seal for snapshots", node.store, node.logger).run {
            guard level < .v0_6 else { return nil }
            return try await registerSeal() ? .seconds(1) : .milliseconds(250)
        }
    }

    /// - Returns: Whether the seal had to be registered.
    private func registerSeal() async throws -> Bool {
        let id = node.member.node.id
        let store = node.store
        let nodeSeal = BackupRecord.NodeSeal(node: id, seal: store.keyring.rootSeal)
        guard level == .v0_5, try SealRecord.current(in: store).ownSealsByNode[id] == nil,
            try !store.backups.record().seals.contains(nodeSeal)
        else {
            return false
        }
        try await node.member.proposeAndWait(.backups(.registerSeal(id, nodeSeal.seal))).throwIfRefused()
        return true
    }
}
