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

/// A node's opened on-disk data: the replicated state, and the settings needed to run its log.
package struct NodeData {
    /// By default, writes are refused while the file system has fewer free bytes than this.
    package static let reserveFreeByteCountDefault = 256 << 20

    package let store: StateStore
    package let settings: NodeSettings

    package init(directory: DataDirectory, store: StateStore, node: NodeID, reserveFreeByteCount: Int) throws {
        self.store = store
        settings = try directory.nodeSettings(
            keyring: store.keyring, node: node, reserveFreeByteCount: reserveFreeByteCount)
    }
}

extension DataDirectory {
    /// Builds the node's settings. This increments the incarnation counter on disk.
    package func nodeSettings(keyring: Keyring, node: NodeID, reserveFreeByteCount: Int = 0) throws -> NodeSettings {
        guard let clusterTag = UInt64(keyring.clusterID.prefix(16), radix: 16) else {
            preconditionFailure("a cluster id is 32 hexadecimal digits")
        }
        var settings = NodeSettings(
            logDirectory: logDirectory, snapshotDirectory: snapshotDirectory, clusterTag: clusterTag, id: node,
            incarnation: try IncarnationCounter.next(path: incarnationFile),
            // Node 1 founded the cluster; every other node joined later.
            founding: node == NodeID(1) ? Membership(voters: [node]) : .none)
        settings.reserveFreeByteCount = reserveFreeByteCount
        settings.recoveryFile = recoveryFile
        return settings
    }

    /// Verifies the state file and opens it.
    ///
    /// - Parameter path: A directory to use instead of ``stateDirectory``.
    /// - Throws: ``StateDamage``, or any error of `StateStore.init`.
    package func openStore(keyring: Keyring, region: String, schema: Schema, at path: String? = nil) throws
        -> StateStore
    {
        var configuration = Environment.Configuration(path: path ?? stateDirectory)
        // The log has every entry, so it is safe to lose the last commit if the machine crashes; see `Applier`.
        configuration.durability = .noMetaSync
        ReplacementFile.removeLeftovers(in: configuration.path)
        try StateStore.verifyFile(in: configuration.path, schema: schema)
        do {
            return try StateDamage.translating {
                try StateStore(
                    environment: try Environment(configuration), keyring: keyring, scope: ARNScope(region: region),
                    schema: schema)
            }
        } catch StoreError.foreign(what: "region", let found, expected: _) {
            throw CommandFailure(
                "the data directory belongs to region '\(found)', not '\(region)'; correct '\(regionFile)', "
                    + "for example: echo \(found.shellQuoted) > \(regionFile.shellQuoted)")
        }
    }
}

extension Refounding {
    /// Sets up refounding for a CLI command, which reports fatal errors on standard error.
    ///
    /// - Parameter undo: Called before the process exits because the disk cannot be written.
    package init(_ data: NodeData, undo: @escaping @Sendable () -> Void = {}) {
        self.init(data.settings, store: data.store, logger: .quiet) { message in
            undo()
            FileHandles.printToStandardError(message)
            _exit(1)
        }
    }
}
