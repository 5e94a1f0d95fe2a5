import CLMDB
import Synchronization

/// Keeps the checksum of each table of an environment up to date, and stores them with every commit.
///
/// Sendable: only the thread that holds the environment's writer lock accesses the non-atomic members.
@usableFromInline
final class ChecksumTracker: @unchecked Sendable {
    struct Table {
        let name: [UInt8]
        let database: MDB_dbi
        /// Whether this table holds the per-row checksums of another table.
        let isRowChecksumTable: Bool
    }

    /// A row that was written or deleted.
    struct Change: Hashable {
        let database: MDB_dbi
        let key: [UInt8]
    }

    /// What every change of a row updates. It is one property, because each access to a property of a class costs an
    /// exclusivity check.
    private struct WriterState {
        /// The checksums with the open transaction's changes, by table handle.
        var checksums: [TableChecksum] = []
        var rewrittenPages = RewrittenPages()
        var changes: Set<Change>?

        mutating func recordChange(
            _ key: UnsafeRawBufferPointer, in database: MDB_dbi, from old: UInt64?, to new: UInt64?
        ) {
            checksums[Int(database)].replace(old, with: new)
            rewrittenPages.recordChange(key, in: database)
            changes?.insert(Change(database: database, key: [UInt8](key)))
        }
    }

    /// False while the stored checksums are missing or outdated. Reads are then not checked, and commits store no
    /// checksums.
    let isCurrent = Atomic(false)
    let hasSeenDamage = Atomic(false)
    /// ``contentChecksum`` at the last commit.
    let committedChecksum = Atomic<UInt64>(0)
    let onDamage = Mutex<(@Sendable () -> Void)?>(nil)

    /// By table handle; see ``isKnownEmpty(_:)``.
    private let emptyFlags = InlineArray<128, Atomic<Bool>> { _ in Atomic(false) }

    private(set) var tables: [Table] = []
    /// The changes since a ``Compaction`` last collected them. Nil if no compaction is running, or a table was emptied
    /// meanwhile.
    var changes: Set<Change>? {
        get { current.changes }
        set { current.changes = newValue }
    }

    /// The pages that the open transaction has changed.
    var rewrittenPages: RewrittenPages { current.rewrittenPages }

    /// The table that stores the checksums.
    private(set) var storageTable: MDB_dbi = 0
    /// Whether the next commit must store the checksums.
    var isDirty = false

    /// The checksums at the last commit, by table handle.
    private var committedChecksums: [TableChecksum] = []
    private var current = WriterState()

    func open(_ tables: [(table: Table, checksum: TableChecksum)], storage: MDB_dbi, isCurrent: Bool, isChanged: Bool) {
        self.tables = tables.map(\.table)
        self.storageTable = storage
        current.checksums = Array(repeating: TableChecksum(), count: Int(tables.map(\.table.database).max() ?? 0) + 1)
        for (table, checksum) in tables {
            current.checksums[Int(table.database)] = checksum
            setKnownEmpty(isCurrent && checksum.count == 0, table.database)
        }
        committedChecksums = current.checksums
        current.rewrittenPages = RewrittenPages(handleCount: current.checksums.count)
        self.isDirty = isChanged
        self.isCurrent.store(isCurrent, ordering: .relaxed)
        committedChecksum.store(contentChecksum, ordering: .relaxed)
    }

    /// Whether the table is empty in every snapshot that exists, so that a lookup can be skipped.
    ///
    /// The answer comes from the stored checksums and not from LMDB's tree, so a table that has lost its rows is still
    /// searched. It turns false before the first row is committed, and stays false, since an older snapshot may still
    /// have a deleted row.
    func isKnownEmpty(_ database: MDB_dbi) -> Bool {
        database < emptyFlags.count && emptyFlags[Int(database)].load(ordering: .sequentiallyConsistent)
    }

    private func setKnownEmpty(_ isEmpty: Bool, _ database: MDB_dbi) {
        if database < emptyFlags.count { emptyFlags[Int(database)].store(isEmpty, ordering: .sequentiallyConsistent) }
    }

    func recordChange(_ key: UnsafeRawBufferPointer, in database: MDB_dbi, from old: UInt64?, to new: UInt64?) {
        if isKnownEmpty(database) { setKnownEmpty(false, database) }
        isDirty = true
        current.recordChange(key, in: database, from: old, to: new)
    }

    func reset(_ database: MDB_dbi, to checksum: TableChecksum) {
        current.checksums[Int(database)] = checksum
        isDirty = true
        changes = nil
    }

    /// Takes over the checksums of a ``ReplacementFile``, while no transaction runs.
    func adoptChecksums(of other: ChecksumTracker) {
        current.checksums = other.committedChecksums
        committedChecksums = current.checksums
        for table in tables where current.checksums[Int(table.database)].count > 0 {
            setKnownEmpty(false, table.database)
        }
        changes = nil
        committedChecksum.store(contentChecksum, ordering: .relaxed)
    }

    /// A single checksum over all rows of all tables. Empty tables are excluded, so that releases with additional
    /// tables compute the same value.
    var contentChecksum: UInt64 {
        var total: UInt64 = 0
        for table in tables where !table.isRowChecksumTable {
            var checksum = current.checksums[Int(table.database)]
            if checksum.count > 0 { total &+= row_checksum(table.name, table.name.count, &checksum.sum, 8) }
        }
        return total
    }

    /// Writes the checksums. Called just before the commit.
    ///
    /// - Returns: LMDB's status.
    func store(in transaction: OpaquePointer) -> Int32 {
        guard isDirty, isCurrent.load(ordering: .relaxed) else { return MDB_SUCCESS }
        let namedChecksums = tables.lazy.map { [checksums = current.checksums] in
            (name: $0.name, checksum: checksums[Int($0.database)])
        }
        let row = StoredChecksums.encode(transactionID: UInt64(mdb_txn_id(transaction)), namedChecksums)
        return StoredChecksums.key.withUnsafeBytes { keyBytes in
            row.withUnsafeBytes { rowBytes in
                var key = MDB_val(keyBytes)
                var value = MDB_val(rowBytes)
                return mdb_put(transaction, storageTable, &key, &value, 0)
            }
        }
    }

    func endTransaction(isCommitted: Bool) {
        guard isDirty else { return }
        isDirty = false
        current.rewrittenPages.removeAll()
        if isCommitted { committedChecksums = current.checksums } else { current.checksums = committedChecksums }
        committedChecksum.store(contentChecksum, ordering: .relaxed)
    }

    /// If `status` indicates a damaged file, sets `hasSeenDamage`, calls `onDamage` and returns `MDB_CORRUPTED`.
    /// Returns any other status unchanged.
    @inline(never)
    func reportIfDamage(_ status: Int32) -> Int32 {
        guard
            status == MDB_CORRUPTED || status == MDB_PAGE_NOTFOUND || status == MDB_INCOMPATIBLE
                || status == MDB_CURSOR_FULL
        else { return status }
        hasSeenDamage.store(true, ordering: .sequentiallyConsistent)
        onDamage.withLock { $0 }?()
        return MDB_CORRUPTED
    }
}
