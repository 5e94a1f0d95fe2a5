internal import ClusterIdentity
internal import CommandLine
internal import Glibc
package import Keyring
internal import LMDB
internal import Logging
package import Node
package import State

package import struct Raft.Membership
package import struct Raft.NodeID

/// What a node keeps on disk, open: the replicated state, and what the node needs to drive its log.
package struct NodeData {
    /// Writes are refused while the file system has less free space, unless the operator sets another number.
    package static let reserveFreeByteCountDefault = 256 << 20

    package let store: StateStore
    package let settings: NodeSettings

    package init(directory: DataDirectory, store: StateStore, node: NodeID, reserveFreeByteCount: Int) throws {
        self.store = store
        settings = try directory.nodeSettings(keyring: store.keyring, node: node, reserveFreeByteCount: reserveFreeByteCount)
    }
}

extension DataDirectory {
    /// Begins a new incarnation of the node.
    package func nodeSettings(keyring: Keyring, node: NodeID, reserveFreeByteCount: Int = 0) throws -> NodeSettings {
        guard let tag = UInt64(keyring.clusterID.prefix(16), radix: 16) else { preconditionFailure("a cluster id is 32 hexadecimal digits") }
        var settings = NodeSettings(
            logDirectory: logDirectory, snapshotDirectory: snapshotDirectory, clusterTag: tag, id: node,
            incarnation: try IncarnationCounter.next(path: incarnationFile),
            // Node 1 made the cluster; every other one was let in by it.
            founding: node == NodeID(1) ? Membership(voters: [node]) : .none)
        settings.reserveFreeByteCount = reserveFreeByteCount
        return settings
    }

    /// Verifies the state, and opens it.
    ///
    /// - Parameter path: Another directory than ``stateDirectory``.
    /// - Throws: ``StateDamage``, and as `StateStore.init`.
    package func openStore(keyring: Keyring, region: String, schema: Schema, at path: String? = nil) throws -> StateStore {
        var configuration = Environment.Configuration(path: path ?? stateDirectory)
        // The log has every entry, so the last commit may be lost in a crash of the machine; see `Applier`.
        configuration.durability = .noMetaSync
        Compaction.removeLeftovers(in: configuration.path)
        try StateStore.verifyFile(in: configuration.path, schema: schema)
        return try StateDamage.translating {
            try StateStore(environment: try Environment(configuration), keyring: keyring, scope: ARNScope(region: region), schema: schema)
        }
    }
}

extension Refounding {
    /// For a command: what goes wrong is said on standard error.
    ///
    /// - Parameter undo: Called before the process ends for a disk that cannot be written.
    package init(_ data: NodeData, undo: @escaping @Sendable () -> Void = {}) {
        self.init(data.settings, store: data.store, logger: .quiet) { sentence in
            undo()
            FileHandles.say(sentence)
            _exit(1)
        }
    }
}
