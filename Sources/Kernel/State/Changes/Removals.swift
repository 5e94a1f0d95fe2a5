package import ByteCodec
import Keyring
package import LMDB

/// A resource after its last change, with all that decides who may hear of it.
package protocol ChangedResource: Equatable, Sendable {
    /// Where the removed ones are remembered: account -> sealed ``Removals``; account, log index, the resource's number -> sealed `Self`.
    static var removals: TableDescription { get }

    /// Of the entry of the log that made the change.
    var index: UInt64 { get }
    var changedAt: Timestamp { get }
    var resource: ResourceKey { get }

    /// The row of a removed one.
    func encode(to bytes: inout [UInt8])
    init(decodingRemoved bytes: RawSpan) throws(DecodingFailure)
}

/// What a table of ``ChangedResource/removals`` says of one account's removed resources as a whole. The row of each follows it, in log order.
struct Removals: Equatable {
    /// How long a removed resource is remembered: a day longer than a watcher's cursor is valid, whatever the clocks of the nodes differ by.
    static let keptMilliseconds: Int64 = 48 * 60 * 60 * 1_000
    /// For each account, so that no account outdates the cursors of another.
    static let countMax: UInt32 = 10_000
    static let forgottenPerEntryMax = 500
    private static let format: UInt8 = 1

    var count: UInt32 = 0
    /// Removals up to this log index are not remembered any more.
    var forgottenThrough: UInt64 = 0

    static func key(_ account: AccountID) -> [UInt8] { ShortBytes { $0.write(account) }.array }

    /// - Parameter number: The resource's. One entry may remove several.
    static func key(_ account: AccountID, index: UInt64, number: UInt64) -> [UInt8] {
        key(account) + StateKeys.number(index).array + StateKeys.number(number).array
    }

    func encode(to writer: inout some ByteWriter) {
        writer.write(Self.format)
        writer.write(count)
        writer.write(forgottenThrough)
    }
}

extension Removals {
    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.expect(Self.format)
            return Removals(count: try reader.number(), forgottenThrough: try reader.number())
        }
    }
}

extension StateStore {
    func removals(of account: AccountID, in table: StateTable, _ txn: borrowing some Transaction & ~Copyable) throws -> Removals {
        let key = Removals.key(account)
        guard let row = try open(table, key: key.span.bytes, in: txn) else { return Removals() }
        return try decode(table) { try Removals(decoding: row.span.bytes) }
    }

    /// Visits the resources of an account that entries behind `position` have removed, oldest first.
    func forEachRemoved<Removed: ChangedResource>(
        _: Removed.Type, of account: AccountID, after position: UInt64 = 0, in txn: borrowing some Transaction & ~Copyable,
        _ visit: (_ key: RawSpan, Removed) throws -> Step
    ) throws {
        let (table, prefix, start) = (tables[Removed.removals], Removals.key(account), Removals.key(account, index: position, number: .max))
        try table.raw.forEach(prefix: prefix.span.bytes, from: .after(start), in: txn) { key, sealed in
            let row = try keyring.openRecord(sealed, table: table.name, key: key)
            return try visit(key, try decode(table) { try Removed(decodingRemoved: row.span.bytes) })
        }
    }

    /// Of each account, the resource that was removed first, if it has been remembered long enough.
    package func expiredRemovals<Removed: ChangedResource>(of kind: Removed.Type, by time: Timestamp, limit: Int) throws -> [Removed] {
        let table = tables[Removed.removals]
        return try environment.read { txn in
            var (expired, start) = ([Removed](), Start<[UInt8]>.edge)
            while expired.count < limit {
                var next: AccountID?
                try table.raw.forEach(from: start, in: txn) { key, _ in
                    next = try decode(table) { try ByteReader.decode(key) { reader throws(DecodingFailure) in try reader.account() } }
                    return .stop
                }
                guard let account = next else { break }
                try forEachRemoved(kind, of: account, in: txn) { _, removed in
                    if removed.isExpired(at: time) { expired.append(removed) }
                    return .stop
                }
                start = .after(Removals.key(account, index: .max, number: .max))
            }
            return expired
        }
    }
}

extension ChangedResource {
    fileprivate func isExpired(at time: Timestamp) -> Bool { changedAt.adding(milliseconds: Removals.keptMilliseconds) <= time }
}

/// What `apply` keeps for watchers.
extension Transition {
    /// Remembers that this step removes a resource, and tells those who watch it.
    package mutating func remember<Removed: ChangedResource>(removed: Removed, number: UInt64, in txn: inout WriteTransaction) throws {
        let (table, account) = (tables[Removed.removals], removed.resource.account)
        var removals = try store.removals(of: account, in: table, txn)
        if removals.count >= Removals.countMax { try forget(Removed.self, from: &removals, of: account, limit: 1, in: &txn) { _ in true } }
        let key = Removals.key(account, index: index, number: number)
        try seal(table, key: key.span.bytes, in: &txn) { removed.encode(to: &$0) }
        removals.count += 1
        try save(removals, of: account, in: table, &txn)
        store.changeFeed.note(removed.resource, at: index)
    }

    /// Of the mutation's account.
    package mutating func forgetExpiredRemovals<Removed: ChangedResource>(of kind: Removed.Type, in txn: inout WriteTransaction) throws {
        let (table, account, now) = (tables[Removed.removals], mutation.account, mutation.at)
        let known = try store.removals(of: account, in: table, txn)
        var removals = known
        try forget(kind, from: &removals, of: account, limit: Removals.forgottenPerEntryMax, in: &txn) { $0.isExpired(at: now) }
        if removals != known { try save(removals, of: account, in: table, &txn) }
    }

    private mutating func forget<Removed: ChangedResource>(
        _ kind: Removed.Type, from removals: inout Removals, of account: AccountID, limit: Int, in txn: inout WriteTransaction,
        while isDue: (Removed) -> Bool
    ) throws {
        var due: [(key: [UInt8], index: UInt64)] = []
        try store.forEachRemoved(kind, of: account, in: txn) { key, removed in
            guard isDue(removed) else { return .stop }
            due.append((key.withUnsafeBytes { [UInt8]($0) }, removed.index))
            return due.count < limit ? .continue : .stop
        }
        for (key, index) in due {
            try delete(tables[Removed.removals], key: key.span.bytes, in: &txn)
            (removals.count, removals.forgottenThrough) = (removals.count - 1, index)
        }
    }

    private mutating func save(_ removals: Removals, of account: AccountID, in table: StateTable, _ txn: inout WriteTransaction) throws {
        let key = Removals.key(account)
        try seal(table, key: key.span.bytes, in: &txn) { removals.encode(to: &$0) }
    }
}
