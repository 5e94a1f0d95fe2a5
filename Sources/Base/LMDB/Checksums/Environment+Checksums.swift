import CLMDB
import Glibc
import Synchronization

/// Checksummed tables. LMDB has no checksums of its own, so a flipped bit in a key would otherwise make a row vanish
/// without an error.
///
/// The checksums are local to one data file. Logs and snapshots do not contain them, and releases without checksums
/// ignore their tables.
extension Environment {
    public struct TableSpec: Sendable {
        let name: String
        let hasRowChecksums: Bool

        /// - Parameter hasRowChecksums: Keeps the checksum of each row in a second table, and compares every read with
        ///   it. A row that is altered, lost or outdated then throws ``LMDBError/Code/corrupted``, at the cost of a
        ///   second lookup.
        public init(name: String, hasRowChecksums: Bool) {
            self.name = name
            self.hasRowChecksums = hasRowChecksums
        }
    }

    /// Opens tables whose checksums are stored with every commit, for ``FileReader`` to verify. Creates missing tables.
    ///
    /// Call with all tables, before other threads use the environment. Then check ``hasChecksums``.
    public func openChecksummedTables(_ requests: [TableSpec]) throws -> [RawTable] {
        try write { txn in
            let transaction = txn.handle.pointer
            var isChanged = false
            func open(_ name: String) throws(LMDBError) -> RawTable {
                var database: MDB_dbi = 0
                var status = mdb_dbi_open(transaction, name, 0, &database)
                if status == MDB_NOTFOUND {
                    status = mdb_dbi_open(transaction, name, UInt32(MDB_CREATE), &database)
                    isChanged = true
                }
                guard status == MDB_SUCCESS else { throw txn.fail(status, during: "table open") }
                return RawTable(database: database, environmentID: id)
            }
            let storage = try open(StoredChecksums.table)
            let key = StoredChecksums.key
            let uncheckedKey = StoredChecksums.uncheckedKey
            let storedChecksums = try storage.get(key.span.bytes, in: txn)?.withUnsafeBytes {
                StoredChecksums(decoding: $0)
            }
            var isCurrent = (storedChecksums?.transactionID ?? 0) + 1 == mdb_txn_id(transaction)
            if try storage.contains(uncheckedKey.span.bytes, in: txn) { isCurrent = false }
            var trackedTables: [(table: ChecksumTracker.Table, checksum: TableChecksum)] = []
            var tables: [RawTable] = []
            for request in requests {
                let table = try open(request.name)
                let rowChecksumTable =
                    request.hasRowChecksums ? try open(StoredChecksums.rowChecksumTableName(of: request.name)) : nil
                for (raw, name) in [
                    (table, request.name), (rowChecksumTable, StoredChecksums.rowChecksumTableName(of: request.name)),
                ] {
                    guard let raw else { continue }
                    if storedChecksums?.tables[name] == nil, try !table.isEmpty(in: txn) || !raw.isEmpty(in: txn) {
                        isCurrent = false
                    }
                    let entry = ChecksumTracker.Table(
                        name: Array(name.utf8), database: raw.database, isRowChecksumTable: name != request.name)
                    trackedTables.append((entry, storedChecksums?.tables[name] ?? TableChecksum()))
                }
                tables.append(
                    RawTable(
                        database: table.database, environmentID: id, ledger: .passUnretained(ledger),
                        mirror: rowChecksumTable?.database ?? 0))
            }
            ledger.open(trackedTables, storage: storage.database, isCurrent: isCurrent, isChanged: isChanged)
            checksummedTables = Array(zip(requests, tables))
            return tables
        }
    }

    /// False if the file was last written by a program without checksums. In that case, verify the rows another way and
    /// call ``rebuildChecksums()``.
    public var hasChecksums: Bool { ledger.isCurrent.load(ordering: .relaxed) }

    /// Recomputes all table and row checksums in one transaction, assuming that the current rows are correct.
    public func rebuildChecksums() throws {
        ledger.isCurrent.store(false, ordering: .relaxed)
        try write { txn in
            for (_, table) in checksummedTables {
                try table.deleteAllChecksums(in: &txn)
                try table.forEachUnchecked(in: txn.handle.pointer) { key, value in
                    try table.didChange(key, from: nil, to: TableChecksum.ofRow(key, value), isAppended: true, in: &txn)
                }
            }
            try setUnchecked(false, in: &txn)
            ledger.isCurrent.store(true, ordering: .relaxed)
        }
    }

    /// Flags the rows as coming from a possibly damaged source. If the flag is set at the next open, ``hasChecksums``
    /// is false.
    public func setUnchecked(_ isUnchecked: Bool, in txn: inout WriteTransaction) throws(LMDBError) {
        let table = RawTable(database: ledger.storageTable, environmentID: id)
        let key = StoredChecksums.uncheckedKey
        if isUnchecked {
            try table.put(key.span.bytes, key.span.bytes.extracting(first: 0), in: &txn)
        } else {
            try table.delete(key.span.bytes, in: &txn)
        }
        ledger.isDirty = true
    }

    /// A single checksum over all tables at the last commit. Environments with the same rows have the same value.
    public var contentChecksum: UInt64 { ledger.committedChecksum.load(ordering: .relaxed) }

    /// The content checksum including the changes of an open transaction.
    public func contentChecksum(in txn: borrowing WriteTransaction) -> UInt64 { ledger.contentChecksum }

    /// Estimates the bytes of existing pages that an open transaction has changed in the checksummed tables.
    public func rewrittenByteCount(in txn: borrowing WriteTransaction) -> Int {
        ledger.rewrittenPages.byteCount(in: txn.handle.pointer)
    }

    /// Whether a read or write has encountered damage. Stays set until the caller resets it after a successful
    /// verification.
    public var hasSeenDamage: Bool {
        get { ledger.hasSeenDamage.load(ordering: .sequentiallyConsistent) }
        set { ledger.hasSeenDamage.store(newValue, ordering: .sequentiallyConsistent) }
    }

    /// - Parameter handler: Called inside the transaction that encounters damage. Must not block.
    public func onDamage(_ handler: (@Sendable () -> Void)?) { ledger.onDamage.withLock { $0 = handler } }

    /// Whether the open data file has been unlinked, so that it would be lost on restart. A ``Compaction`` recreates
    /// it.
    public func isFileDeleted() throws -> Bool {
        try read { _ in
            var status = stat()
            return fstat(dataFile, &status) == 0 && status.st_nlink == 0
        }
    }

    /// Runs `body` on a snapshot of the last commit, which it can read both through LMDB and from the file.
    ///
    /// - Throws: ``FileDamage`` if the file's header or its list of tables is damaged.
    public func readFile<Result>(_ body: (FileReader, borrowing ReadTransaction) throws -> Result) throws -> Result {
        // Two commits overwrite the snapshot's meta page, so a slow thread may have to take another snapshot.
        for _ in 0..<100 {
            let result = try read { txn -> Result? in
                guard
                    let reader = try FileReader(
                        descriptor: dataFile, transactionID: UInt64(mdb_txn_id(txn.handle.pointer)))
                else { return nil }
                return .some(try body(reader, txn))
            }
            if let result { return result }
        }
        throw FileDamage("its header does not describe the last commit")
    }
}

extension RawTable {
    /// Visits every row without comparing checksums. Unlike ``forEach(prefix:from:order:in:_:)``, it lets `visit` write
    /// to other tables.
    fileprivate func forEachUnchecked(
        in transaction: OpaquePointer, _ visit: (UnsafeRawBufferPointer, UnsafeRawBufferPointer) throws -> Void
    ) throws {
        var cursor: OpaquePointer?
        var status = mdb_cursor_open(transaction, database, &cursor)
        defer { mdb_cursor_close(cursor) }
        while status == MDB_SUCCESS {
            var key = MDB_val()
            var value = MDB_val()
            status = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)
            if status == MDB_SUCCESS { try visit(UnsafeRawBufferPointer(key), UnsafeRawBufferPointer(value)) }
        }
        guard status == MDB_NOTFOUND else { throw LMDBError(status: status, during: "cursor move") }
    }
}
