import CLMDB
import Synchronization

/// Reads and writes of a table with checksums; see ``Environment/openChecksummedTables(_:)``.
extension RawTable {
    /// The number of the mirror that reads must agree with. Nil if reads are not checked.
    var checkedMirror: MDB_dbi? { mirror != 0 && withLedger { $0.isCurrent.load(ordering: .relaxed) } ? mirror : nil }

    /// Passes a failure through, and reports it if it means damage.
    func report(_ status: Int32) -> Int32 { ledger == nil ? status : withLedger { $0.report(status) } }

    /// Looks a key up, and compares the result with the mirror.
    @usableFromInline
    func find(_ key: UnsafeRawBufferPointer, in transaction: OpaquePointer) -> Lookup {
        let found = Self.lookUp(key, in: transaction, database)
        guard found.status == MDB_SUCCESS || found.status == MDB_NOTFOUND else { return Lookup(status: report(found.status), bytes: found.bytes) }
        guard let mirror = checkedMirror else { return found }
        let stored = Self.lookUp(key, in: transaction, mirror)
        if stored.status == found.status, found.status == MDB_NOTFOUND || TableChecksum.matches(stored.bytes, key, found.bytes) { return found }
        return Lookup(status: report(MDB_CORRUPTED), bytes: found.bytes)
    }

    /// Makes room for a value. Fill it, then call ``didChange(_:from:to:in:)``.
    ///
    /// - Returns: The room, and the checksum of the row that it replaces.
    func reserve(
        _ key: UnsafeRawBufferPointer, byteCount: Int, isAppended: Bool = false, in txn: inout WriteTransaction
    ) throws(LMDBError) -> (space: UnsafeMutableRawBufferPointer, old: UInt64?) {
        var (stored, value, old) = (MDB_val(key), MDB_val(mv_size: byteCount, mv_data: nil), UInt64?.none)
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
        guard status == MDB_SUCCESS else { throw txn.fail(report(status), during: isAppended ? "append" : "put") }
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
        let status = withCursor(at: key, in: txn, old: &old) { cursor, exists in exists ? mdb_cursor_del(cursor, 0) : MDB_SUCCESS }
        guard status == MDB_SUCCESS else { throw txn.fail(report(status), during: "delete") }
        if old != nil { try didChange(key, from: old, to: nil, in: &txn) }
        return old != nil
    }

    func deleteAllChecksums(in txn: inout WriteTransaction) throws(LMDBError) {
        withLedger { $0.reset(database, to: TableChecksum()) }
        try mirrorTable?.deleteAll(in: &txn)
    }

    /// Updates the table's checksum and its mirror.
    func didChange(
        _ key: UnsafeRawBufferPointer, from old: UInt64?, to new: UInt64?, isAppended: Bool = false, in txn: inout WriteTransaction
    ) throws(LMDBError) {
        withLedger { $0.note(key, in: database, from: old, to: new) }
        guard let mirrorTable else { return }
        guard let new else { return _ = try mirrorTable.deleteChecksummed(key, in: &txn) }
        try withUnsafeBytes(of: new) { value throws(LMDBError) in try mirrorTable.putChecksummed(key, value, isAppended: isAppended, in: &txn) }
    }

    var mirrorTable: RawTable? { mirror == 0 ? nil : RawTable(database: mirror, environmentID: environmentID, ledger: ledger) }

    /// Positions a cursor at a key, so that reading the old row and changing it take one search.
    private func withCursor(
        at key: UnsafeRawBufferPointer, in txn: borrowing WriteTransaction, old: inout UInt64?, _ body: (OpaquePointer, _ exists: Bool) -> Int32
    ) -> Int32 {
        var opened: OpaquePointer?
        let opening = mdb_cursor_open(pointer(in: txn.handle), database, &opened)
        guard opening == MDB_SUCCESS, let cursor = opened else { return opening }
        defer { mdb_cursor_close(cursor) }
        var (sought, value) = (MDB_val(key), MDB_val())
        let status = mdb_cursor_get(cursor, &sought, &value, MDB_SET)
        guard status == MDB_SUCCESS || status == MDB_NOTFOUND else { return status }
        if status == MDB_SUCCESS { old = TableChecksum.ofRow(key, UnsafeRawBufferPointer(value)) }
        return body(cursor, status == MDB_SUCCESS)
    }

    /// The ledger belongs to the environment, which outlives every transaction that a table is used in.
    @inline(__always)
    private func withLedger<Result>(_ body: (ChecksumLedger) -> Result) -> Result {
        guard let ledger else { preconditionFailure("only a table with checksums has a ledger") }
        return ledger._withUnsafeGuaranteedRef(body)
    }
}

extension RawSpan {
    /// Valid as long as the span is. For a parameter, that is the whole call.
    var unsafeBytes: UnsafeRawBufferPointer { withUnsafeBytes { $0 } }
}
