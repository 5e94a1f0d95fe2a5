import Files
import Glibc
import Keyring
import LMDB

/// A temporary state next to the node's own, for inspecting a backup.
extension StateStore {
    /// Restores a backup into unlinked files, so that nothing remains once the store is released or the process exits.
    ///
    /// - Parameter directory: A directory with enough space for the state. The files are encrypted like those of a
    ///   node.
    /// - Parameter spareByteCount: The space that must remain free, since a node refuses writes when its disk is nearly
    ///   full.
    /// - Throws: ``InsufficientScratchSpace``; ``SnapshotError``, `LMDBError`, ``StoreError``.
    package static func scratch(_ backup: Backup, in directory: String, keepingFree spareByteCount: Int, schema: Schema)
        throws -> (
            store: StateStore, saved: SnapshotSummary
        )
    {
        // Requires twice the file's size: a database stores rows less densely than a snapshot, and pages that a growing
        // tree releases are not reusable at once.
        let verifiedSummary = try backup.verify(schema: schema, decryptsRows: false)
        try InsufficientScratchSpace.check(
            directory, for: 2 * Int(verifiedSummary.fileByteCount), keepingFree: spareByteCount)
        var path = Array("\(directory)/scratch-XXXXXX".utf8CString)
        guard mkdtemp(&path) != nil else {
            throw SnapshotError.file(.init(operation: .createTemporaryFile, path: directory, errno: errno))
        }
        let scratch = String(decoding: path.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
        var configuration = Environment.Configuration(path: scratch)
        configuration.durability = .noMetaSync
        let openResult = Result { try Environment(configuration) }
        // The unlinked files remain usable while they are open.
        for name in ["data.mdb", "lock.mdb"] { unlink("\(scratch)/\(name)") }
        rmdir(scratch)
        let store = try StateStore(
            environment: try openResult.get(), keyring: backup.keyring, scope: verifiedSummary.head.header.scope,
            schema: schema)
        let restoredSummary = try store.fill(
            from: try SnapshotReader(path: backup.path, offset: backup.snapshotOffset, keyring: backup.keyring))
        // The file may have been replaced since it was verified.
        guard restoredSummary.contentHash == verifiedSummary.contentHash else { throw SnapshotError.altered(frame: 0) }
        return (store, verifiedSummary)
    }

    /// Like ``install(snapshot:limits:willShow:)``, but in many transactions, for a state that has no readers yet. The state
    /// is unusable after an error.
    package func fill(fromSnapshot path: String) throws {
        _ = try checkRows(installedFrom: try fill(from: try SnapshotReader(path: path, keyring: keyring)))
        try environment.synchronize()
    }

    /// Like ``fill(fromSnapshot:)``, from a backup.
    ///
    /// - Throws: Also ``StateDamage``, if an earlier release saved a damaged state.
    package func install(_ backup: Backup) throws {
        let reader = try SnapshotReader(path: backup.path, offset: backup.snapshotOffset, keyring: backup.keyring)
        try checkScope(reader.head.header.scope)
        _ = try checkRows(installedFrom: try fill(from: reader))
        try environment.synchronize()
    }

    private func fill(from reader: SnapshotReader) throws -> SnapshotSummary {
        try schema.checkTables(ofSnapshot: reader.tables)
        let targetTables = reader.tables.compactMap(schema.table(named:))
        try environment.write { txn in for table in tables.all { try table.raw.deleteAll(in: &txn) } }
        keyring.activate(term: reader.head.header.keyTerm)
        let writer = BatchWriter(self)
        let summary = try reader.readRows { number, key, value in
            try writer.append(key, value, to: targetTables[number])
        }
        try writer.commit()
        return summary
    }
}

/// The disk has too little free space for a temporary second state.
package struct InsufficientScratchSpace: Error, CustomStringConvertible {
    let directory: String
    let freeByteCount: Int
    let neededByteCount: Int

    package static func check(_ directory: String, for byteCount: Int, keepingFree spareByteCount: Int)
        throws(InsufficientScratchSpace)
    {
        let needed = byteCount + spareByteCount
        guard let free = DiskSpace(path: directory, reserveByteCount: 0).freeByteCount, free < needed else { return }
        throw InsufficientScratchSpace(directory: directory, freeByteCount: free, neededByteCount: needed)
    }

    package var description: String {
        "the snapshot needs temporary space beside the node's data, and '\(directory)' has \(freeByteCount >> 20) MiB free of the \(neededByteCount >> 20) MiB that it takes"
    }
}
