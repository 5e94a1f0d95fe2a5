internal import ByteCodec
internal import KMS
internal import LMDB
internal import Replicas
internal import State

/// The stored copies of a paired region's keys. Sealed, in the table `regions`; they outlive the pairing, as replicas
/// do. Since ``FeatureLevel/v0_11``.
struct KeyCopies {
    /// A nil `row` deletes.
    typealias RowChange = (key: [UInt8], row: [UInt8]?)

    private static let uuidByteCount = 36

    let store: StateStore
    let region: String

    func areComplete(for account: AccountID, in txn: borrowing ReadTransaction) throws -> Bool {
        try store.contains(CompleteKeyCopies.key(region, account), in: txn)
    }

    /// Returns nil if the region has no such key.
    func copy(ofKey uuid: String, of account: AccountID, in txn: borrowing some Transaction & ~Copyable) throws
        -> KeyCopy?
    {
        guard var copy = try firstPart(ofKey: uuid, of: account, in: txn) else { return nil }
        for key in try store.keys(KeyCopyPart.key(region, account, uuid), in: txn).dropFirst() {
            copy.grants += try store.get(key, in: txn)?.value.grants ?? []
        }
        return copy
    }

    func aliasLoss(ofKey uuid: String, of account: AccountID, in txn: borrowing ReadTransaction) throws -> AliasLoss? {
        try store.get(AliasLoss.key(region, account, uuid), in: txn)
    }

    /// Returns the rows that an update changes.
    func changes(by update: KeyCopyUpdate, in txn: borrowing some Transaction & ~Copyable) throws -> [RowChange] {
        var rows: [RowChange] = []
        switch update {
        case .put(let copy, let part, let count):
            let (account, uuid) = (copy.record.id.account, copy.record.id.uuid)
            if part == 0, let previous = try firstPart(ofKey: uuid, of: account, in: txn),
                !previous.aliases.allSatisfy({ copy.aliases.contains($0) })
            {
                rows.append((AliasLoss.key(region, account, uuid).bytes, AliasLoss.awaitingRedelivery.encoded))
            }
            let storedParts = try store.keys(KeyCopyPart.key(region, account, uuid), in: txn)
            rows += storedParts.dropFirst(Int(count)).map { ($0.bytes, nil) }
            rows.append((KeyCopyPart.key(region, account, uuid, part: part).bytes, KeyCopyPart(value: copy).encoded))
        case .complete(let account, let keys):
            let uuids = Set(keys.map { Array($0.uuid.utf8) })
            rows += try deletions(under: KeyCopyPart.key(region, account), except: uuids, in: txn)
            rows += try deletions(under: AliasLoss.key(region, account), except: uuids, in: txn)
            rows.append((CompleteKeyCopies.key(region, account).bytes, CompleteKeyCopies().encoded))
        case .redelivered(let account):
            for key in try store.keys(AliasLoss.key(region, account), in: txn).map(\.bytes) {
                let uuid = String(decoding: key.suffix(Self.uuidByteCount), as: UTF8.self)
                let aliases = try firstPart(ofKey: uuid, of: account, in: txn)?.aliases ?? []
                let localKeys = try aliases.compactMap { try store.kms.keyID(.alias(account, $0), in: txn)?.uuidValue }
                rows.append((key, AliasLoss.redelivered(localKeys: localKeys).encoded))
            }
        case .suspend(let account): rows = [(CompleteKeyCopies.key(region, account).bytes, nil)]
        }
        return try rows.filter { key, row in try store.open(store.tables.regions, key: key.span.bytes, in: txn) != row }
    }

    private func firstPart(ofKey uuid: String, of account: AccountID, in txn: borrowing some Transaction & ~Copyable)
        throws -> KeyCopy?
    {
        try store.get(KeyCopyPart.key(region, account, uuid, part: 0), in: txn)?.value
    }

    private func deletions<Row>(
        under prefix: RowKey<Row>, except uuids: Set<[UInt8]>, in txn: borrowing some Transaction & ~Copyable
    ) throws -> [RowChange] {
        try store.keys(prefix, in: txn)
            .filter { !uuids.contains(Array($0.bytes.dropFirst(prefix.bytes.count).prefix(Self.uuidByteCount))) }
            .map { ($0.bytes, nil) }
    }
}

/// Marks the copies of an account's keys as complete.
struct CompleteKeyCopies: MarkerRow {
    static let prefix: [UInt8] = [23, 1]
}

/// One part of a key's copy. Those after the first only add grants.
struct KeyCopyPart: WrapperRow {
    static let prefix: [UInt8] = [23, 2]

    var value: KeyCopy
}

/// Recorded for a key that has lost an alias, since replicas that were delivered under that alias still name it.
enum AliasLoss: Equatable, RegionRow {
    case awaitingRedelivery
    /// The key's other aliases led to the local keys with these UUIDs, so versions under those kept their names.
    case redelivered(localKeys: [UInt128])

    static let prefix: [UInt8] = [23, 3]
    private static let format: UInt8 = 1

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        self = .awaitingRedelivery
        guard try reader.flag() else { return }
        self = .redelivered(
            localKeys: try reader.list(max: KeyCopy.listCountMax) { reader throws(DecodingFailure) in
                try reader.number()
            })
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(self != .awaitingRedelivery)
        if case .redelivered(let keys) = self { bytes.write(list: keys) { $0.write($1) } }
    }
}

extension RegionRow {
    /// Builds the keys of the three row types in this file, or a prefix if later parts are omitted.
    fileprivate static func key(_ region: String, _ account: AccountID, _ uuid: String = "", part: UInt16? = nil)
        -> RowKey<Self>
    {
        makeKey {
            $0.write(region)
            $0.write(account)
            $0 += uuid.utf8
            if let part { $0.write(part) }
        }
    }
}
