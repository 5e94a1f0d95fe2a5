import ByteCodec
import Glibc
package import Keyring
import LMDB
import Raft
import Seals
package import State

extension StateStore {
    /// What the cluster knows of its backups.
    package func backups() throws -> BackupRecord { try environment.read { txn in try backups(in: txn) } }

    /// How the seals of all nodes hold the root key, for a snapshot: any of them opens it then.
    package func rootSeals(of keyring: Keyring) throws -> [RootSeal] {
        let wrapped = try environment.read { txn in try backups(in: txn).seals(of: try activeNodes(in: txn)).map(\.seal) }
        let all = try seals().all
        return Set(all).isSubset(of: keyring.seals) ? wrapped : wrapped + [keyring.rootSeal(under: all)]
    }

    fileprivate func backups(in txn: borrowing some Transaction & ~Copyable) throws -> BackupRecord {
        guard let plaintext = try open(tables.cluster, key: StateKeys.backups.span.bytes, in: txn) else { return BackupRecord() }
        return try decode(tables.cluster) { try BackupRecord(decoding: plaintext.span.bytes) }
    }

    /// Saves the state as it is here to a new backup, and reads it back.
    ///
    /// The state is read into a file of this node first: a directory of another machine may hang, and as long as somebody reads the state, its old
    /// pages are not used again.
    ///
    /// - Parameters:
    ///   - path: Appears when it is whole.
    ///   - directory: Where the file of this node is for a while.
    ///   - seal: See ``BackupWriter/finish(seal:schema:)``.
    ///   - spareByteCount: What must stay free beside the draft: a node takes no writes when its disk is nearly full.
    /// - Throws: ``ScratchTooSmall``; what ``writeSnapshot(to:isCancelled:attachment:)`` and ``BackupWriter`` throw.
    package func saveBackup(to path: String, through directory: String, seal: SealKey?, sparing spareByteCount: Int) throws -> SnapshotSummary {
        let statistics = try environment.statistics()
        let copyCount = path.hasPrefix("\(directory)/") ? 2 : 1
        try ScratchTooSmall.check(directory, for: copyCount * (statistics.usedBytes - statistics.freeBytes), sparing: spareByteCount)
        let draft = "\(directory)/scheduled"
        defer { unlink(draft) }
        // Before the image: a rotation may drop keys that it still needs.
        let keyring = keyring.copy()
        try writeSnapshot(to: draft) { _ in [] }
        let image = try SnapshotInput(path: draft)
        let writer = try BackupWriter(path: path, keyring: keyring, seals: try rootSeals(of: keyring))
        while case let piece = try image.read(1 << 20), !piece.isEmpty { try writer.write(piece) }
        return try writer.finish(seal: seal, schema: schema)
    }
}

extension BackupRecord {
    fileprivate func seals(of nodes: [NodeID]) -> [NodeSeal] { seals.filter { nodes.contains($0.node) } }
}

extension Transition {
    mutating func execute(_ command: BackupCommand, in txn: inout WriteTransaction) throws -> Outcome {
        var record = try store.backups(in: txn)
        record.change(by: command, at: mutation.at)
        record.seals = record.seals(of: try store.activeNodes(in: txn))
        try seal(tables.cluster, key: StateKeys.backups.span.bytes, plaintext: record.encode().span.bytes, in: &txn)
        return .done
    }

    /// Once the ``SealRecord`` knows a node's seals. What it told before would keep a root key beyond its rotation.
    mutating func forgetRootSeal(of node: NodeID, in txn: inout WriteTransaction) throws {
        var record = try store.backups(in: txn)
        guard !record.seals.isEmpty else { return }
        record.seals = record.seals(of: try store.activeNodes(in: txn).filter { $0 != node })
        try seal(tables.cluster, key: StateKeys.backups.span.bytes, plaintext: record.encode().span.bytes, in: &txn)
    }
}
