internal import ByteCodec
internal import Keyring
package import LMDB

/// Reads ``StateRow``s. A row that does not decode is reported as ``StoreError/corrupted(table:)``.
extension StateStore {
    package func get<Row>(_ key: RowKey<Row>, in txn: borrowing some Transaction & ~Copyable) throws -> Row? {
        let key = key.bytes
        guard let stored = try tables[Row.table].raw.get(key.span.bytes, in: txn) else { return nil }
        return try decode(Row.self, stored: stored, at: key.span.bytes)
    }

    /// Reads a row from the last commit.
    package func get<Row>(_ key: RowKey<Row>) throws -> Row? { try environment.read { try get(key, in: $0) } }

    package func contains<Row>(_ key: RowKey<Row>, in txn: borrowing some Transaction & ~Copyable) throws -> Bool {
        let key = key.bytes
        return try tables[Row.table].raw.contains(key.span.bytes, in: txn)
    }

    /// Visits the rows whose keys begin with `prefix`, in the order of their keys.
    package func scan<Row>(
        _ prefix: RowKey<Row>, from start: Start<[UInt8]> = .edge, order: Order = .forward,
        in txn: borrowing some Transaction & ~Copyable, _ visit: (RowKey<Row>, Row) throws -> Step
    ) throws {
        let prefix = prefix.bytes
        try tables[Row.table].raw.forEach(prefix: prefix.span.bytes, from: start, order: order, in: txn) {
            key, stored in
            try visit(RowKey(stored: key.withUnsafeBytes { [UInt8]($0) }), decode(Row.self, stored: stored, at: key))
        }
    }

    /// Returns the first `limit` rows whose keys begin with `prefix`.
    package func rows<Row>(
        _ prefix: RowKey<Row>, from start: Start<[UInt8]> = .edge, limit: Int = .max,
        in txn: borrowing some Transaction & ~Copyable
    ) throws -> [Row] {
        var rows: [Row] = []
        try scan(prefix, from: start, in: txn) { _, row in
            if rows.count < limit { rows.append(row) }
            return rows.count < limit ? .continue : .stop
        }
        return rows
    }

    /// Reads the rows whose keys begin with `prefix` from the last commit.
    package func rows<Row>(_ prefix: RowKey<Row>, limit: Int = .max) throws -> [Row] {
        try environment.read { try rows(prefix, limit: limit, in: $0) }
    }

    /// Returns the first `limit` keys that begin with `prefix`, without decrypting their rows.
    package func keys<Row>(
        _ prefix: RowKey<Row>, from start: Start<[UInt8]> = .edge, limit: Int = .max,
        in txn: borrowing some Transaction & ~Copyable
    ) throws -> [RowKey<Row>] {
        let prefix = prefix.bytes
        var keys: [RowKey<Row>] = []
        try tables[Row.table].raw.forEach(prefix: prefix.span.bytes, from: start, in: txn) { key, _ in
            if keys.count < limit { keys.append(RowKey(stored: key.withUnsafeBytes { [UInt8]($0) })) }
            return keys.count < limit ? .continue : .stop
        }
        return keys
    }

    /// Counts the keys that begin with `prefix`, up to `limit`.
    package func count<Row>(_ prefix: RowKey<Row>, limit: Int = .max, in txn: borrowing some Transaction & ~Copyable)
        throws -> Int
    {
        let prefix = prefix.bytes
        var count = 0
        try tables[Row.table].raw.forEach(prefix: prefix.span.bytes, in: txn) { _, _ in
            count += 1
            return count < limit ? .continue : .stop
        }
        return min(count, limit)
    }

    /// Decodes a row as its table stores it.
    package func decode<Row: StateRow>(_: Row.Type, stored: RawSpan, at key: RawSpan) throws -> Row {
        let table = tables[Row.table]
        guard Row.table.isSealed else { return try decode(table) { try Row(decoding: stored) } }
        let plaintext = try keyring.openRecord(stored, table: table.name, key: key)
        return try decode(table) { try Row(decoding: plaintext.span.bytes) }
    }
}
