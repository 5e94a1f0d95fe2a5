import Files
import Glibc
import Keyring
import LMDB

/// A state beside that of the node, for one look into a backup.
extension StateStore {
    /// Restores a backup into files that have no name, so that nothing is left of them when the store goes, or the process.
    ///
    /// - Parameters:
    ///   - directory: Where there is room for the state; the files are as encrypted as those of a node.
    ///   - spareByteCount: What must stay free there beside them: a node takes no writes when its disk is nearly full.
    /// - Throws: ``ScratchTooSmall``; ``SnapshotError``, `LMDBError`, ``StoreError``.
    package static func scratch(_ backup: Backup, in directory: String, sparing spareByteCount: Int, schema: Schema) throws -> (
        store: StateStore, saved: SnapshotSummary
    ) {
        // Rows lie less densely in a database than in an image, and each page that a growing tree leaves is free only later.
        let saved = try backup.verify(schema: schema, opensRows: false)
        try ScratchTooSmall.check(directory, for: 2 * Int(saved.fileByteCount), sparing: spareByteCount)
        var path = Array("\(directory)/scratch-XXXXXX".utf8CString)
        guard mkdtemp(&path) != nil else { throw SnapshotError.file(.init(operation: .createBeside, path: directory, errno: errno)) }
        let scratch = String(decoding: path.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
        var configuration = Environment.Configuration(path: scratch)
        configuration.durability = .noMetaSync
        let opened = Result { try Environment(configuration) }
        // They live on while they are open.
        for name in ["data.mdb", "lock.mdb"] { unlink("\(scratch)/\(name)") }
        rmdir(scratch)
        let store = try StateStore(environment: try opened.get(), keyring: backup.keyring, scope: saved.head.header.scope, schema: schema)
        let read = try store.fill(from: try SnapshotReader(path: backup.path, offset: backup.imageOffset, keyring: backup.keyring))
        // The file may have been replaced since it was verified.
        guard read.contentHash == saved.contentHash else { throw SnapshotError.altered(frame: 0) }
        return (store, saved)
    }

    /// As ``install(snapshot:willShow:)``, but in many transactions, for a state that nobody reads yet. After an error it is unusable.
    package func fill(fromSnapshot path: String) throws {
        _ = try checkRows(installedFrom: try fill(from: try SnapshotReader(path: path, keyring: keyring)))
        try environment.synchronize()
    }

    private func fill(from reader: SnapshotReader) throws -> SnapshotSummary {
        try schema.checkTables(ofSnapshot: reader.tables)
        let targets = reader.tables.compactMap(schema.table(named:))
        try environment.write { txn in for table in tables.all { try table.raw.deleteAll(in: &txn) } }
        keyring.use(term: reader.head.header.keyTerm)
        let writer = BatchWriter(self)
        let summary = try reader.readRows { number, key, value in try writer.append(key, value, to: targets[number]) }
        try writer.commit()
        return summary
    }
}

/// A disk has no room for a second state.
package struct ScratchTooSmall: Error, CustomStringConvertible {
    let directory: String
    let freeByteCount: Int
    let neededByteCount: Int

    package static func check(_ directory: String, for byteCount: Int, sparing spareByteCount: Int) throws(ScratchTooSmall) {
        let needed = byteCount + spareByteCount
        guard let free = DiskSpace(path: directory, reserveByteCount: 0).freeByteCount, free < needed else { return }
        throw ScratchTooSmall(directory: directory, freeByteCount: free, neededByteCount: needed)
    }

    package var description: String {
        "the snapshot needs temporary space beside the node's data, and '\(directory)' has \(freeByteCount >> 20) MiB free of the \(neededByteCount >> 20) MiB that it takes"
    }
}
