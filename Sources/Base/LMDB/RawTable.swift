import CLMDB

/// A named table (an LMDB database) with byte keys and byte values.
///
/// A plain value: copy it freely, use it in any transaction of its environment that began after it was opened.
/// Keys have 1 to 511 bytes and sort as of `memcmp`, the shorter first. Values have fewer than 4 GiB.
public struct RawTable: Sendable {
    @usableFromInline let database: UInt32
    @usableFromInline let environmentID: UInt32

    /// Nil for a table without checksums.
    let ledger: Unmanaged<ChecksumTracker>?
    /// The table that holds the checksum of each row; 0 if there is none.
    let mirror: UInt32

    init(database: UInt32, environmentID: UInt32, ledger: Unmanaged<ChecksumTracker>? = nil, mirror: UInt32 = 0) {
        self.database = database
        self.environmentID = environmentID
        self.ledger = ledger
        self.mirror = mirror
    }

    /// Longest key, in bytes: `MDB_MAXKEYSIZE` of an LMDB built with its defaults, as Debian's is.
    public static let keyByteCountMax = 511
    /// Longest value, in bytes (`MAXDATASIZE` of LMDB).
    static let valueByteCountMax = 0xFFFF_FFFF

    /// Traps when the transaction belongs to another environment: the table's number would mean another table there.
    @inlinable
    func pointer(in handle: TransactionHandle) -> OpaquePointer {
        precondition(handle.environmentID == environmentID, "a table is used in a transaction of another environment")
        return handle.pointer
    }

    // MARK: Reading

    /// The value of a key, or nil. The bytes lie in the map: valid while `txn` is and, in a write transaction, until
    /// its next change.
    @inlinable
    @_lifetime(borrow txn)
    public func get<T: Transaction & ~Copyable>(_ key: RawSpan, in txn: borrowing T) throws(LMDBError) -> RawSpan? {
        let found = key.withUnsafeBytes { find($0, in: pointer(in: txn.handle)) }
        guard let bytes = try found.value() else { return nil }
        return _overrideLifetime(RawSpan(_unsafeBytes: bytes), borrowing: txn)
    }

    /// Whether the table has the key.
    @inlinable
    public func contains<T: Transaction & ~Copyable>(_ key: RawSpan, in txn: borrowing T) throws(LMDBError) -> Bool {
        try key.withUnsafeBytes { find($0, in: pointer(in: txn.handle)) }.value() != nil
    }

    /// How many keys the table has; costs no walk.
    public func count<T: Transaction & ~Copyable>(in txn: borrowing T) throws(LMDBError) -> Int {
        var statistics = MDB_stat()
        let status = mdb_stat(pointer(in: txn.handle), database, &statistics)
        guard status == MDB_SUCCESS else { throw LMDBError(tableStatus: status, during: "stat") }
        if activeRowChecksumHandle != nil, try rowChecksumTable?.count(in: txn) != statistics.ms_entries {
            throw LMDBError(status: reportIfDamage(MDB_CORRUPTED), during: "stat")
        }
        return statistics.ms_entries
    }

    /// Whether the table has no key.
    public func isEmpty<T: Transaction & ~Copyable>(in txn: borrowing T) throws(LMDBError) -> Bool {
        try count(in: txn) == 0
    }

    // MARK: Changing

    /// Stores a value, replacing the one that is there.
    public func put(_ key: RawSpan, _ value: RawSpan, in txn: inout WriteTransaction) throws(LMDBError) {
        guard ledger == nil else { return try putChecksummed(key.unsafeBytes, value.unsafeBytes, isAppended: false, in: &txn) }
        let status = store(key, value, flags: 0, in: txn)
        guard status == MDB_SUCCESS else { throw txn.fail(status, during: "put") }
    }

    /// Stores a value of `byteCount` bytes that `body` writes where it will lie.
    /// - Throws: ``LMDBError``, or what `body` throws: the transaction must be aborted then.
    public func put(
        _ key: RawSpan, byteCount: Int, in txn: inout WriteTransaction, _ body: (UnsafeMutableRawBufferPointer) throws -> Void
    ) throws {
        let key = key.unsafeBytes
        let (space, old) = try reserve(key, byteCount: byteCount, in: &txn)
        try body(space)
        if ledger != nil { try didChange(key, from: old, to: TableChecksum.ofRow(key, UnsafeRawBufferPointer(space)), in: &txn) }
    }

    /// Stores a value under a key that sorts after every key of the table; fills pages completely and needs no search.
    /// - Throws: ``LMDBError/Code/keyNotInOrder`` otherwise; the transaction goes on.
    public func append(_ key: RawSpan, _ value: RawSpan, in txn: inout WriteTransaction) throws(LMDBError) {
        guard ledger == nil else { return try putChecksummed(key.unsafeBytes, value.unsafeBytes, isAppended: true, in: &txn) }
        let status = store(key, value, flags: UInt32(MDB_APPEND), in: txn)
        guard status == MDB_SUCCESS else { throw txn.fail(status, during: "append") }
    }

    /// Removes a key.
    /// - Returns: Whether it was there.
    @discardableResult
    public func delete(_ key: RawSpan, in txn: inout WriteTransaction) throws(LMDBError) -> Bool {
        guard ledger == nil else { return try deleteChecksummed(key.unsafeBytes, in: &txn) }
        let transaction = pointer(in: txn.handle)
        let status = key.withUnsafeBytes { bytes in
            guard RawTable.isKey(bytes) else { return MDB_BAD_VALSIZE }
            var key = MDB_val(bytes)
            return mdb_del(transaction, database, &key, nil)
        }
        switch status {
        case MDB_SUCCESS: return true
        case MDB_NOTFOUND: return false
        default: throw txn.fail(status, during: "delete")
        }
    }

    /// Removes every key. The pages go to the free list at once, without a visit to each entry.
    public func deleteAll(in txn: inout WriteTransaction) throws(LMDBError) {
        let status = mdb_drop(pointer(in: txn.handle), database, 0)
        guard status == MDB_SUCCESS else { throw txn.fail(reportIfDamage(status), during: "drop") }
        if ledger != nil { try deleteAllChecksums(in: &txn) }
    }

    // MARK: The C calls

    /// The outcome of a search, without lifetimes.
    @usableFromInline
    struct Lookup {
        let status: Int32
        let bytes: UnsafeRawBufferPointer

        @usableFromInline
        func value() throws(LMDBError) -> UnsafeRawBufferPointer? {
            switch status {
            case MDB_SUCCESS: return bytes
            case MDB_NOTFOUND: return nil
            default: throw LMDBError(tableStatus: status, during: "get")
            }
        }
    }

    @usableFromInline
    static func lookUp(_ key: UnsafeRawBufferPointer, in transaction: OpaquePointer, _ database: UInt32) -> Lookup {
        guard isKey(key) else {
            return Lookup(status: MDB_BAD_VALSIZE, bytes: UnsafeRawBufferPointer(start: nil, count: 0))
        }
        var key = MDB_val(key)
        var value = MDB_val()
        let status = mdb_get(transaction, database, &key, &value)
        return Lookup(status: status, bytes: UnsafeRawBufferPointer(value))
    }

    /// LMDB checks the length of a key only when it stores it, and does not look at the upper half of a value's.
    static func isKey(_ bytes: UnsafeRawBufferPointer) -> Bool {
        bytes.count >= 1 && bytes.count <= RawTable.keyByteCountMax
    }

    private func store(_ key: RawSpan, _ value: RawSpan, flags: UInt32, in txn: borrowing WriteTransaction) -> Int32 {
        let transaction = pointer(in: txn.handle)
        return key.withUnsafeBytes { keyBytes in
            value.withUnsafeBytes { valueBytes in
                guard RawTable.isKey(keyBytes), valueBytes.count <= RawTable.valueByteCountMax else {
                    return MDB_BAD_VALSIZE
                }
                var key = MDB_val(keyBytes)
                var value = MDB_val(valueBytes)
                return mdb_put(transaction, database, &key, &value, flags)
            }
        }
    }
}

extension MDB_val {
    /// LMDB does not write through the pointer of a key, nor of a value without `MDB_RESERVE`.
    init(_ bytes: UnsafeRawBufferPointer) {
        self.init(mv_size: bytes.count, mv_data: UnsafeMutableRawPointer(mutating: bytes.baseAddress))
    }
}

extension UnsafeRawBufferPointer {
    init(_ value: MDB_val) { self.init(start: value.mv_data, count: value.mv_size) }
}
