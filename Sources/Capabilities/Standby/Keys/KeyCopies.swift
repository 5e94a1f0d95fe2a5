internal import ByteCodec
internal import KMS
internal import LMDB
internal import Replicas
internal import State

/// The stored copies of a paired region's keys. Sealed, in the table `regions`; they outlive the pairing, as replicas
/// do. Since ``FeatureLevel/v0_11``.
///
///     23 | 1 | region | account                  format (the row marks the account's copies as complete)
///     23 | 2 | region | account | UUID | part    format | KeyCopy
///     23 | 3 | region | account | UUID           format | AliasLoss
struct KeyCopies {
    /// Recorded for a key that has lost an alias, since replicas that were delivered under that alias still name it.
    enum AliasLoss: Equatable {
        case awaitingRedelivery
        /// The key's other aliases led to the local keys with these UUIDs, so versions under those kept their names.
        case redelivered(localKeys: [UInt128])

        fileprivate var row: [UInt8] {
            var row = [KeyCopies.format]
            row.write(self != .awaitingRedelivery)
            if case .redelivered(let keys) = self { row.write(list: keys) { $0.write($1) } }
            return row
        }
    }

    /// A nil `row` deletes.
    typealias RowChange = (key: [UInt8], row: [UInt8]?)

    private enum RowKind: UInt8 {
        case complete = 1
        case part = 2
        case aliasLoss = 3
    }

    private static let format: UInt8 = 1
    private static let uuidByteCount = 36

    let store: StateStore
    let region: String

    func areComplete(for account: AccountID, in txn: borrowing ReadTransaction) throws -> Bool {
        let key = rowKey(.complete, account)
        return try store.tables.regions.raw.contains(key.span.bytes, in: txn)
    }

    /// Returns nil if the region has no such key.
    func copy(ofKey uuid: String, of account: AccountID, in txn: borrowing some Transaction & ~Copyable) throws
        -> KeyCopy?
    {
        guard var copy = try decodeRow(at: partKey(account, uuid, 0), in: txn, KeyCopy.init(from:)) else { return nil }
        for key in try rowKeys(withPrefix: rowKey(.part, account, uuid), in: txn).dropFirst() {
            copy.grants += try decodeRow(at: key, in: txn, KeyCopy.init(from:))?.grants ?? []
        }
        return copy
    }

    func aliasLoss(ofKey uuid: String, of account: AccountID, in txn: borrowing ReadTransaction) throws -> AliasLoss? {
        try decodeRow(at: rowKey(.aliasLoss, account, uuid), in: txn) { reader throws(DecodingFailure) -> AliasLoss in
            guard try reader.flag() else { return .awaitingRedelivery }
            return .redelivered(
                localKeys: try reader.list(max: KeyCopy.listCountMax) { reader throws(DecodingFailure) in
                    try reader.number()
                })
        }
    }

    /// Returns the rows that an update changes.
    func changes(by update: KeyCopyUpdate, in txn: borrowing some Transaction & ~Copyable) throws -> [RowChange] {
        var rows: [RowChange] = []
        switch update {
        case .put(let copy, let part, let count):
            let (account, uuid) = (copy.record.id.account, copy.record.id.uuid)
            let key = partKey(account, uuid, part)
            if part == 0, let previous = try decodeRow(at: key, in: txn, KeyCopy.init(from:)),
                !previous.aliases.allSatisfy({ copy.aliases.contains($0) })
            {
                rows.append((rowKey(.aliasLoss, account, uuid), AliasLoss.awaitingRedelivery.row))
            }
            rows += try rowKeys(withPrefix: rowKey(.part, account, uuid), in: txn).dropFirst(Int(count)).map {
                ($0, nil)
            }
            var row = [Self.format]
            copy.encode(to: &row)
            rows.append((key, row))
        case .complete(let account, let keys):
            let uuids = Set(keys.map { Array($0.uuid.utf8) })
            for prefix in [rowKey(.part, account), rowKey(.aliasLoss, account)] {
                for key in try rowKeys(withPrefix: prefix, in: txn)
                where !uuids.contains(Array(key.dropFirst(prefix.count).prefix(Self.uuidByteCount))) {
                    rows.append((key, nil))
                }
            }
            rows.append((rowKey(.complete, account), [Self.format]))
        case .redelivered(let account):
            for key in try rowKeys(withPrefix: rowKey(.aliasLoss, account), in: txn) {
                let uuid = String(decoding: key.suffix(Self.uuidByteCount), as: UTF8.self)
                let aliases = try decodeRow(at: partKey(account, uuid, 0), in: txn, KeyCopy.init(from:))?.aliases ?? []
                let localKeys = try aliases.compactMap { try store.kms.keyID(.alias(account, $0), in: txn)?.uuidValue }
                rows.append((key, AliasLoss.redelivered(localKeys: localKeys).row))
            }
        case .suspend(let account): rows = [(rowKey(.complete, account), nil)]
        }
        return try rows.filter { key, row in try store.open(store.tables.regions, key: key.span.bytes, in: txn) != row }
    }

    private func rowKey(_ kind: RowKind, _ account: AccountID, _ uuid: String = "") -> [UInt8] {
        var key: [UInt8] = [23, kind.rawValue]
        key.write(region)
        key.write(account)
        return key + uuid.utf8
    }

    /// Big-endian, so that parts sort by number.
    private func partKey(_ account: AccountID, _ uuid: String, _ part: UInt16) -> [UInt8] {
        rowKey(.part, account, uuid) + [UInt8(part >> 8), UInt8(part & 0xFF)]
    }

    private func rowKeys(withPrefix prefix: [UInt8], in txn: borrowing some Transaction & ~Copyable) throws -> [[UInt8]]
    {
        var keys: [[UInt8]] = []
        try store.tables.regions.raw.forEach(prefix: prefix.span.bytes, in: txn) { key, _ in
            keys.append(key.withUnsafeBytes { [UInt8]($0) })
            return .continue
        }
        return keys
    }

    private func decodeRow<Value>(
        at key: [UInt8], in txn: borrowing some Transaction & ~Copyable,
        _ read: (inout ByteReader) throws(DecodingFailure) -> Value
    ) throws -> Value? {
        guard let row = try store.open(store.tables.regions, key: key.span.bytes, in: txn) else { return nil }
        return try store.decode(store.tables.regions) {
            try ByteReader.decode(row.span.bytes) { reader throws(DecodingFailure) -> Value in
                try reader.expect(Self.format)
                return try read(&reader)
            }
        }
    }
}
