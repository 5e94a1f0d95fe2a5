internal import ByteCodec
internal import LMDB
internal import State

/// Orders an account's secrets by their expiry dates. The index is in memory only, since an LMDB key would reveal the
/// date in plaintext.
struct ExpiryGroup: RowGroup {
    enum Kind {
        case byWarningStart
        case byAlertStart
        case byEnd
        case invalidTag
    }

    static let table = TableDescription.dated

    let account: AccountID
    let kind: Kind

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        guard let record = try store.secrets.record(row: key, in: txn) else {
            throw StoreError.corrupted(table: store.tables.dated.name)
        }
        let expiry = record.expiry
        var groups: [Self: Timestamp] = [:]
        groups[Self(account: record.account, kind: .byWarningStart)] = expiry?.warningStart
        groups[Self(account: record.account, kind: .byAlertStart)] = expiry?.alertStart
        groups[Self(account: record.account, kind: .byEnd)] = expiry?.end
        if record.expiryTag == .invalid { groups[Self(account: record.account, kind: .invalidTag)] = record.createdAt }
        return groups
    }
}

extension Transition {
    /// Keeps the table of secrets that may expire (`dated`) in sync with a record that was just stored under `key`.
    mutating func updateExpiryIndex(of record: SecretRecord, at key: RawSpan, in txn: inout WriteTransaction) throws {
        guard record.mayExpire else { return try delete(tables.dated, key: key, in: &txn) }
        if try tables.dated.raw.contains(key, in: txn) {
            tables.dated.changedRows.recordChange(key, at: index)
        } else if mutation.level >= .v0_9 {
            let row = ShortBytes { $0.write(UInt8(1)) }
            try put(tables.dated, key: key, value: row.span.bytes, in: &txn)
        }
    }
}
