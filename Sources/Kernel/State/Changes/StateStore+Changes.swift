package import ByteCodec
import Keyring
package import LMDB

/// The resources of one kind that somebody watches, and how their rows are found.
package protocol WatchedResources: Equatable, Sendable {
    associatedtype Change: ChangedResource

    /// Has one sealed row for each resource.
    static var table: TableDescription { get }
    /// - Returns: Nil for a name that no resource of this kind can have.
    static func key(of resource: ResourceKey) -> [UInt8]?
    /// What the keys of all resources with these starts of names begin with. Other keys may begin so, too.
    ///
    /// - Parameters:
    ///   - prefixes: Of one account.
    ///   - reach: Leaves out what a caller with this `CallerPolicies.reach(of:)` cannot read. Nil leaves out nothing.
    static func keys(startingWith prefixes: [ResourceKey], within reach: Set<[UInt8]>?, in store: StateStore) throws -> [[UInt8]]
    static func change(at key: [UInt8], in store: StateStore, _ txn: borrowing ReadTransaction) throws -> Change?

    var filter: ResourceFilter { get }
    func includes(_ removed: Change) -> Bool
    /// The log index of the last change of the resource in an opened row; nil if that resource is not watched.
    func changeIndex(ofRow row: RawSpan) throws(DecodingFailure) -> UInt64?
}

/// What has happened to some resources in a part of the log.
package enum Changes<Change: ChangedResource>: Equatable, Sendable {
    /// The resources whose last change is in the entries up to `through`, in the order of the log.
    case found([Change], through: UInt64)
    /// The state does not remember all removals of that time.
    case forgotten
    /// It takes more than the effort that was allowed to find out.
    case tooCostly
}

extension StateStore {
    /// - Parameters:
    ///   - end: At most ``Applier/visibleIndex``.
    ///   - limit: Most resources, unless the last entry has changed more. The answer then ends before `end`.
    ///   - reach: See ``WatchedResources/keys(startingWith:within:in:)``.
    ///   - effortMax: In about microseconds.
    package func changes<Watched: WatchedResources>(
        of watched: Watched, after position: UInt64, through end: UInt64, limit: Int, reach: Set<[UInt8]>? = nil, effortMax: Int = .max
    ) throws -> Changes<Watched.Change> {
        guard position < end else { return .found([], through: position) }
        guard !watched.filter.isEmpty else { return .found([], through: end) }
        let changed = changeFeed.changed(watched.filter, after: position)
        guard changed?.isEmpty != true else { return .found([], through: end) }
        // Without the feed, all that is watched is looked at, unless an earlier page has done that.
        let filter = changed.map { ResourceFilter(names: $0, prefixes: []) } ?? watched.filter
        let key = CatchUpCache.Key(watched: watched, reach: reach)
        let cached = changed == nil ? changeFeed.catchUps.rows(for: key, from: position + 1) : nil
        let entries = position + 1...min(end, cached?.entries.upperBound ?? end)
        // Long prefixes may begin with the same bytes of a key.
        let starts = cached != nil || filter.prefixes.isEmpty ? [] : Set(try Watched.keys(startingWith: filter.prefixes, within: reach, in: self))
        return try environment.read { txn in
            var search = ChangeSearch(store: self, watched: watched, entries: entries, limit: limit, effortLeft: effortMax)
            do {
                guard try search.findRemoved(filter, in: txn) else { return .forgotten }
                if let cached { search.rows = cached.rows(in: entries, limit: limit) } else { try search.findRows(filter, under: starts, in: txn) }
                if changed == nil, cached == nil, search.rows.count > limit || effortMax - search.effortLeft > Effort.worthCaching {
                    changeFeed.catchUps.insert(CatchUpCache.Rows(search.rows, in: entries), for: key)
                }
                return try search.page(in: txn)
            } catch is TooCostly {
                return .tooCostly
            }
        }
    }
}

extension ResourceFilter {
    fileprivate var isEmpty: Bool { names.isEmpty && prefixes.isEmpty }
}

private struct TooCostly: Error {}

private enum Effort {
    static let look = 1
    static let open = 4
    /// With the decision that follows.
    static let change = 40
    /// A walk that finds little is repeated too, for each page of another kind of resource.
    static let worthCaching = 2_000
}

private struct ChangeSearch<Watched: WatchedResources> {
    let store: StateStore
    let watched: Watched
    let entries: ClosedRange<UInt64>
    let limit: Int
    var effortLeft: Int
    var rows: [(index: UInt64, key: [UInt8])] = []
    var removed: [Watched.Change] = []

    /// - Returns: False if the state does not remember all removals of that time.
    mutating func findRemoved(_ filter: ResourceFilter, in txn: borrowing ReadTransaction) throws -> Bool {
        for account in Set((filter.prefixes + filter.names).map(\.account)) {
            try spend(Effort.open)
            let removals = try store.removals(of: account, in: store.tables[Watched.Change.removals], txn)
            guard removals.forgottenThrough < entries.lowerBound else { return false }
            try findRemoved(of: account, in: txn)
        }
        return true
    }

    /// - Parameter starts: Of the keys that stand for the filter's prefixes.
    mutating func findRows(_ filter: ResourceFilter, under starts: Set<[UInt8]>, in txn: borrowing ReadTransaction) throws {
        let (table, byPrefix) = (store.tables[Watched.table].raw, ResourceFilter(names: [], prefixes: filter.prefixes))
        for resource in filter.names where !byPrefix.matches(resource) {
            guard let key = Watched.key(of: resource) else { continue }
            if let sealed = try table.get(key.span.bytes, in: txn) { try look(at: key.span.bytes, sealed) }
        }
        for start in starts {
            try table.forEach(prefix: start.span.bytes, in: txn) { key, sealed in
                try look(at: key, sealed)
                return .continue
            }
        }
        rows.sort { $0.index < $1.index }
    }

    private mutating func findRemoved(of account: AccountID, in txn: borrowing ReadTransaction) throws {
        var count = 0
        try store.forEachRemoved(Watched.Change.self, of: account, after: entries.lowerBound - 1, in: txn) { _, change in
            try spend(Effort.open)
            guard entries.contains(change.index), count < limit || change.index == removed.last?.index else { return .stop }
            guard watched.includes(change) else { return .continue }
            removed.append(change)
            count += 1
            return .continue
        }
    }

    /// A row is sealed at its last change or later, so one with an old revision stays closed.
    private mutating func look(at key: RawSpan, _ sealed: RawSpan) throws {
        try spend(Effort.look)
        guard store.keyring.recordRevision(sealed) ?? .max >= entries.lowerBound else { return }
        try spend(Effort.open)
        let row = try store.keyring.openRecord(sealed, table: store.tables[Watched.table].name, key: key)
        let changeIndex = try store.decode(store.tables[Watched.table]) { try watched.changeIndex(ofRow: row.span.bytes) }
        guard let changeIndex, entries.contains(changeIndex) else { return }
        rows.append((changeIndex, key.withUnsafeBytes { [UInt8]($0) }))
    }

    mutating func page(in txn: borrowing ReadTransaction) throws -> Changes<Watched.Change> {
        let indexes = (rows.map(\.index) + removed.map(\.index)).sorted()
        let through = indexes.count >= limit ? indexes[limit - 1] : entries.upperBound
        try spend(min(indexes.count, limit) * Effort.change)
        // One entry may remove a resource and make another one of its name: the removal comes first.
        var changes = removed.filter { $0.index <= through }
        for key in Set(rows.filter { $0.index <= through }.map(\.key)).sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            // A row from the cache may have changed again. It then belongs to a later page.
            if let change = try Watched.change(at: key, in: store, txn), change.index <= through { changes.append(change) }
        }
        return .found(changes.sorted { $0.index < $1.index }, through: through)
    }

    private mutating func spend(_ effort: Int) throws(TooCostly) {
        effortLeft -= effort
        if effortLeft < 0 { throw TooCostly() }
    }
}
