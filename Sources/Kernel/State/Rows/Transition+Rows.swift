internal import ByteCodec
package import LMDB

/// Changes ``StateRow``s.
extension Transition {
    package mutating func put<Row>(_ row: Row, at key: RowKey<Row>, in txn: inout WriteTransaction) throws {
        let key = key.bytes
        if Row.table.isSealed { return try seal(tables[Row.table], key: key.span.bytes, in: &txn, row.write) }
        let value = row.encoded
        try put(tables[Row.table], key: key.span.bytes, value: value.span.bytes, in: &txn)
    }

    package mutating func put<Row: SingleRow>(_ row: Row, in txn: inout WriteTransaction) throws {
        try put(row, at: Row.key, in: &txn)
    }

    /// Does nothing if there is no such row.
    package mutating func delete<Row>(_ key: RowKey<Row>, in txn: inout WriteTransaction) throws(LMDBError) {
        let key = key.bytes
        try delete(tables[Row.table], key: key.span.bytes, in: &txn)
    }

    /// Deletes the rows whose keys begin with `prefix`, in the order of their keys.
    package mutating func deleteAll<Row>(_ prefix: RowKey<Row>, in txn: inout WriteTransaction) throws {
        for key in try store.keys(prefix, in: txn) { try delete(key, in: &txn) }
    }
}
