package import ByteCodec
import Keyring
package import LMDB

/// A resource after its last change, with everything needed to decide who may see that change.
package protocol ChangedResource: Equatable, Sendable {
    /// The table that remembers removed resources. Its rows are:
    ///
    /// - account -> sealed ``RemovalsHeader``
    /// - account, log index, resource number -> sealed `Self`
    static var removalsTable: TableDescription { get }

    /// The index of the log entry that made the change.
    var index: UInt64 { get }
    var changedAt: Timestamp { get }
    var resource: ResourceKey { get }

    /// Encodes the row that is stored for a removed resource.
    func encode(to bytes: inout [UInt8])
    init(decodingRemoved bytes: RawSpan) throws(DecodingFailure)
}

/// The header row for one account in a ``ChangedResource/removalsTable`` table. The rows of the removed resources follow it,
/// in log order.
struct RemovalsHeader: Equatable {
    /// How long a removed resource is remembered: a day longer than a watcher's cursor is valid, to allow for clock
    /// skew between nodes.
    static let retentionMilliseconds: Int64 = 48 * 60 * 60 * 1_000
    /// The limit is per account, so that one account cannot invalidate the cursors of another.
    static let countMax: UInt32 = 10_000
    static let prunedPerEntryMax = 500
    private static let format: UInt8 = 1

    var count: UInt32 = 0
    /// Removals up to this log index have been pruned.
    var prunedUpToIndex: UInt64 = 0

    static func key(_ account: AccountID) -> [UInt8] { ShortBytes { $0.write(account) }.array }

    /// - Parameter resourceNumber: Distinguishes the resources that one log entry removes.
    static func key(_ account: AccountID, index: UInt64, resourceNumber: UInt64) -> [UInt8] {
        key(account) + StateKeys.number(index).array + StateKeys.number(resourceNumber).array
    }

    func encode(to writer: inout some ByteWriter) {
        writer.write(Self.format)
        writer.write(count)
        writer.write(prunedUpToIndex)
    }
}

extension RemovalsHeader {
    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.expect(Self.format)
            return RemovalsHeader(count: try reader.number(), prunedUpToIndex: try reader.number())
        }
    }
}

extension StateStore {
    func removalsHeader(of account: AccountID, in table: StateTable, _ txn: borrowing some Transaction & ~Copyable)
        throws
        -> RemovalsHeader
    {
        let key = RemovalsHeader.key(account)
        guard let row = try open(table, key: key.span.bytes, in: txn) else { return RemovalsHeader() }
        return try decode(table) { try RemovalsHeader(decoding: row.span.bytes) }
    }

    /// Visits the resources of an account that were removed by log entries after `position`, oldest first.
    package func forEachRemoved<Removed: ChangedResource>(
        _: Removed.Type, of account: AccountID, after position: UInt64 = 0,
        in txn: borrowing some Transaction & ~Copyable,
        _ visit: (_ key: RawSpan, Removed) throws -> Step
    ) throws {
        let table = tables[Removed.removalsTable]
        let prefix = RemovalsHeader.key(account)
        let start = RemovalsHeader.key(account, index: position, resourceNumber: .max)
        try table.raw.forEach(prefix: prefix.span.bytes, from: .after(start), in: txn) { key, sealed in
            let row = try keyring.openRecord(sealed, table: table.name, key: key)
            return try visit(key, try decode(table) { try Removed(decodingRemoved: row.span.bytes) })
        }
    }

    /// Returns each account's oldest removed resource, if its retention period is over.
    package func expiredTombstones<Removed: ChangedResource>(of kind: Removed.Type, by time: Timestamp, limit: Int)
        throws
        -> [Removed]
    {
        let table = tables[Removed.removalsTable]
        return try environment.read { txn in
            var expired = [Removed]()
            var start = Start<[UInt8]>.edge
            while expired.count < limit {
                var nextAccount: AccountID?
                try table.raw.forEach(from: start, in: txn) { key, _ in
                    nextAccount = try decode(table) {
                        try ByteReader.decode(key) { reader throws(DecodingFailure) in try reader.account() }
                    }
                    return .stop
                }
                guard let account = nextAccount else { break }
                try forEachRemoved(kind, of: account, in: txn) { _, removed in
                    if removed.isExpired(at: time) { expired.append(removed) }
                    return .stop
                }
                start = .after(RemovalsHeader.key(account, index: .max, resourceNumber: .max))
            }
            return expired
        }
    }
}

extension ChangedResource {
    fileprivate func isExpired(at time: Timestamp) -> Bool {
        changedAt.adding(milliseconds: RemovalsHeader.retentionMilliseconds) <= time
    }
}

/// Maintains the removal records that watchers need.
extension Transition {
    /// Records that this transition removes a resource, and notifies its watchers.
    package mutating func recordRemoval<Removed: ChangedResource>(
        removed: Removed, resourceNumber: UInt64, in txn: inout WriteTransaction
    ) throws {
        let table = tables[Removed.removalsTable]
        let account = removed.resource.account
        var header = try store.removalsHeader(of: account, in: table, txn)
        if header.count >= RemovalsHeader.countMax {
            try prune(Removed.self, from: &header, of: account, limit: 1, in: &txn) { _ in true }
        }
        let key = RemovalsHeader.key(account, index: index, resourceNumber: resourceNumber)
        try seal(table, key: key.span.bytes, in: &txn) { removed.encode(to: &$0) }
        header.count += 1
        try save(header, of: account, in: table, &txn)
        store.changeFeed.recordChange(removed.resource, at: index)
    }

    /// Prunes the expired removal records of the mutation's account.
    package mutating func pruneExpiredTombstones<Removed: ChangedResource>(
        of kind: Removed.Type, in txn: inout WriteTransaction
    ) throws {
        let table = tables[Removed.removalsTable]
        let account = mutation.account
        let now = mutation.at
        let originalHeader = try store.removalsHeader(of: account, in: table, txn)
        var header = originalHeader
        try prune(kind, from: &header, of: account, limit: RemovalsHeader.prunedPerEntryMax, in: &txn) {
            $0.isExpired(at: now)
        }
        if header != originalHeader { try save(header, of: account, in: table, &txn) }
    }

    private mutating func prune<Removed: ChangedResource>(
        _ kind: Removed.Type, from header: inout RemovalsHeader, of account: AccountID, limit: Int,
        in txn: inout WriteTransaction,
        while shouldPrune: (Removed) -> Bool
    ) throws {
        var rowsToPrune: [(key: [UInt8], index: UInt64)] = []
        try store.forEachRemoved(kind, of: account, in: txn) { key, removed in
            guard shouldPrune(removed) else { return .stop }
            rowsToPrune.append((key.withUnsafeBytes { [UInt8]($0) }, removed.index))
            return rowsToPrune.count < limit ? .continue : .stop
        }
        for (key, index) in rowsToPrune {
            try delete(tables[Removed.removalsTable], key: key.span.bytes, in: &txn)
            header.count -= 1
            header.prunedUpToIndex = index
        }
    }

    private mutating func save(
        _ header: RemovalsHeader, of account: AccountID, in table: StateTable, _ txn: inout WriteTransaction
    ) throws {
        let key = RemovalsHeader.key(account)
        try seal(table, key: key.span.bytes, in: &txn) { header.encode(to: &$0) }
    }
}
