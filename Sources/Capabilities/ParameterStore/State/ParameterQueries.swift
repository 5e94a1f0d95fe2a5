internal import ByteCodec
internal import Keyring
internal import LMDB
package import State

extension StateStore {
    package var parameters: ParameterQueries { ParameterQueries(store: self) }
}

/// Queries for parameters.
package struct ParameterQueries: Sendable {
    package let store: StateStore

    func parameter(_ id: ParameterID) throws -> ParameterRecord? {
        try store.environment.read { txn in try parameter(id, in: txn) }
    }

    func parameter(_ id: ParameterID, in txn: borrowing some Transaction & ~Copyable) throws -> ParameterRecord? {
        try parameter(at: id.key.span.bytes, in: txn)
    }

    func parameter(at key: RawSpan, in txn: borrowing some Transaction & ~Copyable) throws -> ParameterRecord? {
        guard let sealed = try store.tables.parameters.raw.get(key, in: txn) else { return nil }
        return try parameter(sealed: sealed, at: key)
    }

    func parameter(sealed: RawSpan, at key: RawSpan) throws -> ParameterRecord {
        let table = store.tables.parameters
        let row = try store.keyring.openRecord(sealed, table: table.name, key: key)
        return try store.decode(table) { try ParameterRecord(decoding: row.span.bytes) }
    }

    /// - Returns: Nil for a number that is not among the record's ``ParameterRecord/retainedVersions``, and for a lost
    ///   version.
    func version(_ number: Int64, of record: ParameterRecord, in txn: borrowing some Transaction & ~Copyable) throws
        -> ParameterVersion?
    {
        guard number != record.currentVersion.number else { return record.currentVersion }
        guard record.retainedVersions.contains(number) else { return nil }
        return try olderVersion(number, of: record.parameterNumber, in: txn)
    }

    /// - Returns: Nil for a lost version.
    func olderVersion(_ number: Int64, of parameterNumber: UInt64, in txn: borrowing some Transaction & ~Copyable)
        throws
        -> ParameterVersion?
    {
        let table = store.tables.parameterVersions
        guard let row = try store.open(table, key: OlderVersion.key(of: parameterNumber, number).span.bytes, in: txn)
        else {
            throw StoreError.corrupted(table: table.name)
        }
        guard row != OlderVersion.lostRow else { return nil }
        return try store.decode(table) { try OlderVersion(decoding: row.span.bytes).version }
    }

    func counts(of account: AccountID, in txn: borrowing some Transaction & ~Copyable) throws
        -> ParameterCounts
    {
        try store.get(ParameterCounts.key(account), in: txn) ?? ParameterCounts()
    }

    /// Returns the counts of every account that has ever had a parameter.
    func counts() throws -> [(account: AccountID, counts: ParameterCounts)] {
        var results: [(account: AccountID, counts: ParameterCounts)] = []
        try store.environment.read { txn in
            try store.scan(ParameterCounts.all, in: txn) { key, counts in
                let account = try store.decode(store.tables.parameterCounts) {
                    try AccountID(decoding: key.bytes.span.bytes)
                }
                results.append((account, counts))
                return .continue
            }
        }
        return results
    }
}
