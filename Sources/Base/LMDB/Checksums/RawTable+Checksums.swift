import CLMDB
import Synchronization

/// Reads and writes of a table with checksums; see ``Environment/openChecksummedTables(_:)``.
extension RawTable {
    /// The handle of the mirror table that reads must agree with. Nil if reads are not checked.
    var checkedMirror: MDB_dbi? { mirror != 0 && withTracker { $0.isCurrent.load(ordering: .relaxed) } ? mirror : nil }

    /// Reports `status` if it indicates damage, and returns the status to propagate.
    func reportIfDamage(_ status: Int32) -> Int32 { ledger == nil ? status : withTracker { $0.reportIfDamage(status) } }

    /// Looks a key up, and compares the result with the mirror.
    @usableFromInline
    func find(_ key: UnsafeRawBufferPointer, in transaction: OpaquePointer) -> Lookup {
        let found = Self.lookUp(key, in: transaction, database)
        guard found.status == MDB_SUCCESS || found.status == MDB_NOTFOUND else {
            return Lookup(status: reportIfDamage(found.status), bytes: found.bytes)
        }
        guard let mirror = checkedMirror else { return found }
        let stored = Self.lookUp(key, in: transaction, mirror)
        if stored.status == found.status,
            found.status == MDB_NOTFOUND || TableChecksum.matches(stored.bytes, key, found.bytes)
        {
            return found
        }
        return Lookup(status: reportIfDamage(MDB_CORRUPTED), bytes: found.bytes)
    }

    /// Reserves space for a value. Fill it, then call ``didChange(_:from:to:isAppended:in:)``.
    ///
    /// - Returns: The reserved space, and the checksum of the row that it replaces.
    func reserve(
        _ key: UnsafeRawBufferPointer, byteCount: Int, isAppended: Bool = false, in txn: inout WriteTransaction
    ) throws(LMDBError) -> (space: UnsafeMutableRawBufferPointer, old: UInt64?) {
        var stored = MDB_val(key)
        var value = MDB_val(mv_size: byteCount, mv_data: nil)
        var old = UInt64?.none
        let status =
            if !Self.isKey(key) || byteCount > Self.valueByteCountMax {
                MDB_BAD_VALSIZE
            } else if isAppended {
                mdb_put(pointer(in: txn.handle), database, &stored, &value, UInt32(MDB_RESERVE | MDB_APPEND))
            } else {
                withCursor(at: key, in: txn, old: &old) { cursor, exists in
                    mdb_cursor_put(cursor, &stored, &value, UInt32(exists ? MDB_RESERVE | MDB_CURRENT : MDB_RESERVE))
                }
            }
        guard status == MDB_SUCCESS else {
            throw txn.fail(reportIfDamage(status), during: isAppended ? "append" : "put")
        }
        return (UnsafeMutableRawBufferPointer(start: value.mv_data, count: byteCount), old)
    }

    func putChecksummed(
        _ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer, isAppended: Bool, in txn: inout WriteTransaction
    ) throws(LMDBError) {
        let (space, old) = try reserve(key, byteCount: value.count, isAppended: isAppended, in: &txn)
        space.copyMemory(from: value)
        try didChange(key, from: old, to: TableChecksum.ofRow(key, value), isAppended: isAppended, in: &txn)
    }

    func deleteChecksummed(_ key: UnsafeRawBufferPointer, in txn: inout WriteTransaction) throws(LMDBError) -> Bool {
        guard Self.isKey(key) else { throw txn.fail(MDB_BAD_VALSIZE, during: "delete") }
        var old: UInt64?
        let status = withCursor(at: key, in: txn, old: &old) { cursor, exists in
            exists ? mdb_cursor_del(cursor, 0) : MDB_SUCCESS
        }
        guard status == MDB_SUCCESS else { throw txn.fail(reportIfDamage(status), during: "delete") }
        if old != nil { try didChange(key, from: old, to: nil, in: &txn) }
        return old != nil
    }

    func deleteAllChecksums(in txn: inout WriteTransaction) throws(LMDBError) {
        withTracker { $0.reset(database, to: TableChecksum()) }
        try mirrorTable?.deleteAll(in: &txn)
    }

    /// Updates the table's checksum and its mirror.
    func didChange(
        _ key: UnsafeRawBufferPointer, from old: UInt64?, to new: UInt64?, isAppended: Bool = false,
        in txn: inout WriteTransaction
    ) throws(LMDBError) {
        withTracker { $0.recordChange(key, in: database, from: old, to: new) }
        guard let mirrorTable else { return }
        guard let new else { return _ = try mirrorTable.deleteChecksummed(key, in: &txn) }
        try withUnsafeBytes(of: new) { value throws(LMDBError) in
            try mirrorTable.putChecksummed(key, value, isAppended: isAppended, in: &txn)
        }
    }

    var mirrorTable: RawTable? {
        mirror == 0 ? nil : RawTable(database: mirror, environmentID: environmentID, ledger: ledger)
    }

    /// Positions a cursor at a key, so that reading the old row and changing it take one search.
    private func withCursor(
        at key: UnsafeRawBufferPointer, in txn: borrowing WriteTransaction, old: inout UInt64?,
        _ body: (OpaquePointer, _ exists: Bool) -> Int32
    ) -> Int32 {
        var opened: OpaquePointer?
        let openStatus = mdb_cursor_open(pointer(in: txn.handle), database, &opened)
        guard openStatus == MDB_SUCCESS, let cursor = opened else { return openStatus }
        defer { mdb_cursor_close(cursor) }
        var sought = MDB_val(key)
        var value = MDB_val()
        let status = mdb_cursor_get(cursor, &sought, &value, MDB_SET)
        guard status == MDB_SUCCESS || status == MDB_NOTFOUND else { return status }
        if status == MDB_SUCCESS { old = TableChecksum.ofRow(key, UnsafeRawBufferPointer(value)) }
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
