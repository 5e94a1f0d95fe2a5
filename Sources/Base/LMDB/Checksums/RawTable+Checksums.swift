import CLMDB
import Synchronization

/// Reads and writes of a table that ``Environment/openChecksummedTables(_:)`` has opened.
extension RawTable {
    /// The handle of the row checksum table that reads must agree with. Nil if reads are not checked.
    var activeRowChecksumHandle: MDB_dbi? {
        mirror != 0 && withTracker { $0.isCurrent.load(ordering: .relaxed) } ? mirror : nil
    }

    /// Reports `status` if it indicates damage, and returns the status to propagate.
    func reportIfDamage(_ status: Int32) -> Int32 { ledger == nil ? status : withTracker { $0.reportIfDamage(status) } }

    var isKnownEmpty: Bool { ledger != nil && withTracker { $0.isKnownEmpty(database) } }

    /// Looks a key up, and compares the result with the row's stored checksum.
    @usableFromInline
    func find(_ key: UnsafeRawBufferPointer, in transaction: OpaquePointer) -> Lookup {
        if isKnownEmpty, Self.isKey(key) { return Lookup(status: MDB_NOTFOUND, bytes: .init(start: nil, count: 0)) }
        let row = Self.lookUp(key, in: transaction, database)
        guard row.status == MDB_SUCCESS || row.status == MDB_NOTFOUND else {
            return Lookup(status: reportIfDamage(row.status), bytes: row.bytes)
        }
        guard let checksumHandle = activeRowChecksumHandle else { return row }
        let storedChecksum = Self.lookUp(key, in: transaction, checksumHandle)
        if storedChecksum.status == row.status,
            row.status == MDB_NOTFOUND || TableChecksum.matches(storedChecksum.bytes, key, row.bytes)
        {
            return row
        }
        return Lookup(status: reportIfDamage(MDB_CORRUPTED), bytes: row.bytes)
    }

    /// Reserves space for a value. Fill it, then call ``didChange(_:from:to:isAppended:in:)``.
    ///
    /// - Returns: The reserved space, and the checksum of the row that it replaces.
    func reserve(
        _ key: UnsafeRawBufferPointer, byteCount: Int, isAppended: Bool = false, in txn: inout WriteTransaction
    ) throws(LMDBError) -> (space: UnsafeMutableRawBufferPointer, old: UInt64?) {
        var lmdbKey = MDB_val(key)
        var value = MDB_val(mv_size: byteCount, mv_data: nil)
        var oldChecksum = UInt64?.none
        let status =
            if !Self.isKey(key) || byteCount > Self.valueByteCountMax {
                MDB_BAD_VALSIZE
            } else if isAppended {
                mdb_put(pointer(in: txn.handle), database, &lmdbKey, &value, UInt32(MDB_RESERVE | MDB_APPEND))
            } else {
                withCursor(at: key, in: txn, oldChecksum: &oldChecksum) { cursor, exists in
                    mdb_cursor_put(cursor, &lmdbKey, &value, UInt32(exists ? MDB_RESERVE | MDB_CURRENT : MDB_RESERVE))
                }
            }
        guard status == MDB_SUCCESS else {
            throw txn.fail(reportIfDamage(status), during: isAppended ? "append" : "put")
        }
        return (UnsafeMutableRawBufferPointer(start: value.mv_data, count: byteCount), oldChecksum)
    }

    func putChecksummed(
        _ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer, isAppended: Bool, in txn: inout WriteTransaction
    ) throws(LMDBError) {
        let (space, oldChecksum) = try reserve(key, byteCount: value.count, isAppended: isAppended, in: &txn)
        space.copyMemory(from: value)
        try didChange(key, from: oldChecksum, to: TableChecksum.ofRow(key, value), isAppended: isAppended, in: &txn)
    }

    func deleteChecksummed(_ key: UnsafeRawBufferPointer, in txn: inout WriteTransaction) throws(LMDBError) -> Bool {
        guard Self.isKey(key) else { throw txn.fail(MDB_BAD_VALSIZE, during: "delete") }
        if isKnownEmpty { return false }
        var oldChecksum: UInt64?
        let status = withCursor(at: key, in: txn, oldChecksum: &oldChecksum) { cursor, exists in
            exists ? mdb_cursor_del(cursor, 0) : MDB_SUCCESS
        }
        guard status == MDB_SUCCESS else { throw txn.fail(reportIfDamage(status), during: "delete") }
        if oldChecksum != nil { try didChange(key, from: oldChecksum, to: nil, in: &txn) }
        return oldChecksum != nil
    }

    func deleteAllChecksums(in txn: inout WriteTransaction) throws(LMDBError) {
        withTracker { $0.reset(database, to: TableChecksum()) }
        try rowChecksumTable?.deleteAll(in: &txn)
    }

    /// Updates the table's checksum and the row's stored checksum.
    func didChange(
        _ key: UnsafeRawBufferPointer, from oldChecksum: UInt64?, to newChecksum: UInt64?, isAppended: Bool = false,
        in txn: inout WriteTransaction
    ) throws(LMDBError) {
        withTracker { $0.recordChange(key, in: database, from: oldChecksum, to: newChecksum) }
        guard let rowChecksumTable else { return }
        guard let newChecksum else { return _ = try rowChecksumTable.deleteChecksummed(key, in: &txn) }
        try withUnsafeBytes(of: newChecksum) { value throws(LMDBError) in
            try rowChecksumTable.putChecksummed(key, value, isAppended: isAppended, in: &txn)
        }
    }

    var rowChecksumTable: RawTable? {
        mirror == 0 ? nil : RawTable(database: mirror, environmentID: environmentID, ledger: ledger)
    }

    /// Positions a cursor at a key, so that reading the old row and changing it take one search.
    private func withCursor(
        at key: UnsafeRawBufferPointer, in txn: borrowing WriteTransaction, oldChecksum: inout UInt64?,
        _ body: (OpaquePointer, _ exists: Bool) -> Int32
    ) -> Int32 {
        let environment = txn.environment.takeUnretainedValue()
        let (openStatus, opened) = environment.writeCursor(for: database, in: pointer(in: txn.handle))
        guard openStatus == MDB_SUCCESS, let cursor = opened else { return openStatus }
        var searchKey = MDB_val(key)
        var value = MDB_val()
        let status = mdb_cursor_get(cursor, &searchKey, &value, MDB_SET)
        guard status == MDB_SUCCESS || status == MDB_NOTFOUND else { return status }
        if status == MDB_SUCCESS { oldChecksum = TableChecksum.ofRow(key, UnsafeRawBufferPointer(value)) }
        return body(cursor, status == MDB_SUCCESS)
    }

    /// The unretained reference is safe: the environment owns the tracker and outlives every transaction.
    @inline(__always)
    private func withTracker<Result>(_ body: (ChecksumTracker) -> Result) -> Result {
        guard let ledger else { preconditionFailure("only a table with checksums has a checksum tracker") }
        return ledger._withUnsafeGuaranteedRef(body)
    }
}

extension RawSpan {
    /// Valid as long as the span is. For a parameter, that is the whole call.
    var unsafeBytes: UnsafeRawBufferPointer { withUnsafeBytes { $0 } }
}
