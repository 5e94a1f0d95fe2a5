package import ByteCodec
import Keyring
package import LMDB

/// Selects the watched resources of one kind, and describes how to find their rows.
package protocol WatchedResources: Equatable, Sendable {
    associatedtype Change: ChangedResource

    /// The table that has one sealed row for each resource.
    static var table: TableDescription { get }
    /// - Returns: Nil for a name that no resource of this kind can have.
    static func key(of resource: ResourceKey) -> [UInt8]?
    /// Returns key prefixes that cover all resources whose names start with one of `prefixes`. They may match other
    /// keys too.
    ///
    /// - Parameter prefixes: Name prefixes, all in one account.
    /// - Parameter readablePrefixes: The caller's `CallerPolicies.allowedResourcePrefixes(of:)`. Resources outside them
    ///   are excluded; nil excludes nothing.
    static func keys(startingWith prefixes: [ResourceKey], within readablePrefixes: Set<[UInt8]>?, in store: StateStore)
        throws
        -> [[UInt8]]
    static func change(at key: [UInt8], in store: StateStore, _ txn: borrowing ReadTransaction) throws -> Change?

    var filter: ResourceFilter { get }
    func includes(_ removed: Change) -> Bool
    /// Returns the log index of the resource's last change, given its decrypted row; nil if the resource is not
    /// watched.
    func changeIndex(ofRow row: RawSpan) throws(DecodingFailure) -> UInt64?
}

/// The result of searching a range of the log for changes to watched resources.
package enum Changes<Change: ChangedResource>: Equatable, Sendable {
    /// The resources whose last change is at or before the log index `through`, in log order.
    case found([Change], through: UInt64)
    /// Some removal records in the range have already been pruned.
    case pruned
    /// The search would exceed its cost budget.
    case tooCostly
}

extension StateStore {
    /// Finds the watched resources that changed after the log index `position`.
    ///
    /// - Parameter end: The last log index to include; at most ``Applier/visibleIndex``.
    /// - Parameter limit: Maximum number of resources, exceeded only to complete the last log entry. A result that
    ///   reaches the limit may end before `end`.
    /// - Parameter readablePrefixes: The caller's `CallerPolicies.allowedResourcePrefixes(of:)`. Resources outside them
    ///   need not be scanned; nil excludes nothing.
    /// - Parameter costMax: The search's budget, roughly in microseconds.
    package func changes<Watched: WatchedResources>(
        of watched: Watched, after position: UInt64, through end: UInt64, limit: Int,
        readablePrefixes: Set<[UInt8]>? = nil,
        costMax: Int = .max
    ) throws -> Changes<Watched.Change> {
        guard position < end else { return .found([], through: position) }
        guard !watched.filter.isEmpty else { return .found([], through: end) }
        let changedResources = changeFeed.changedResources(watched.filter, after: position)
        guard changedResources?.isEmpty != true else { return .found([], through: end) }
        // If the change feed does not cover the range, all watched rows are scanned, unless an earlier page cached that
        // scan.
        let filter = changedResources.map { ResourceFilter(names: $0, prefixes: []) } ?? watched.filter
        let key = CatchUpCache.Key(watched: watched, readablePrefixes: readablePrefixes)
        let cached = changedResources == nil ? changeFeed.catchUpCache.rows(for: key, from: position + 1) : nil
        let logRange = position + 1...min(end, cached?.logRange.upperBound ?? end)
        // Long name prefixes may map to the same key prefix, hence the set.
        let keyPrefixes =
            cached != nil || filter.prefixes.isEmpty
            ? [] : Set(try Watched.keys(startingWith: filter.prefixes, within: readablePrefixes, in: self))
        return try environment.read { txn in
            var search = ChangeSearch(
                store: self, watched: watched, logRange: logRange, limit: limit, remainingBudget: costMax)
            do {
                guard try search.findRemoved(filter, in: txn) else { return .pruned }
                if let cached {
                    search.rows = cached.rows(in: logRange, limit: limit)
                } else {
                    try search.findRows(filter, under: keyPrefixes, in: txn)
                }
                if changedResources == nil, cached == nil,
                    search.rows.count > limit || costMax - search.remainingBudget > SearchCost.cacheThreshold
                {
                    changeFeed.catchUpCache.insert(CatchUpCache.Rows(search.rows, in: logRange), for: key)
                }
                return try search.page(in: txn)
            } catch is BudgetExceeded {
                return .tooCostly
            }
        }
    }
}

extension ResourceFilter {
    fileprivate var isEmpty: Bool { names.isEmpty && prefixes.isEmpty }
}

private struct BudgetExceeded: Error {}

/// Estimated costs of the steps of a search, roughly in microseconds.
private enum SearchCost {
    static let visitRow = 1
    static let decryptRow = 4
    /// Includes the authorization check that follows.
    static let loadChange = 40
    /// A scan that costs more is cached even if it finds little, since it is repeated for each page of another kind of
    /// resource.
    static let cacheThreshold = 2_000
}

private struct ChangeSearch<Watched: WatchedResources> {
    let store: StateStore
    let watched: Watched
    let logRange: ClosedRange<UInt64>
    let limit: Int
    var remainingBudget: Int
    var rows: [(index: UInt64, key: [UInt8])] = []
    var removed: [Watched.Change] = []

    /// - Returns: False if some removal records in the range have already been pruned.
    mutating func findRemoved(_ filter: ResourceFilter, in txn: borrowing ReadTransaction) throws -> Bool {
        for account in Set((filter.prefixes + filter.names).map(\.account)) {
            try spend(SearchCost.decryptRow)
            let removals = try store.removalsHeader(of: account, in: store.tables[Watched.Change.removalsTable], txn)
            guard removals.prunedUpToIndex < logRange.lowerBound else { return false }
            try findRemoved(of: account, in: txn)
        }
        return true
    }

    /// - Parameter keyPrefixes: The key prefixes that correspond to the filter's name prefixes.
    mutating func findRows(_ filter: ResourceFilter, under keyPrefixes: Set<[UInt8]>, in txn: borrowing ReadTransaction)
        throws
    {
        let table = store.tables[Watched.table].raw
        let prefixFilter = ResourceFilter(names: [], prefixes: filter.prefixes)
        for resource in filter.names where !prefixFilter.matches(resource) {
            guard let key = Watched.key(of: resource) else { continue }
            if let sealed = try table.get(key.span.bytes, in: txn) { try visitRow(at: key.span.bytes, sealed) }
        }
        for keyPrefix in keyPrefixes {
            try table.forEach(prefix: keyPrefix.span.bytes, in: txn) { key, sealed in
                try visitRow(at: key, sealed)
                return .continue
            }
        }
        rows.sort { $0.index < $1.index }
    }

    private mutating func findRemoved(of account: AccountID, in txn: borrowing ReadTransaction) throws {
        var count = 0
        try store.forEachRemoved(Watched.Change.self, of: account, after: logRange.lowerBound - 1, in: txn) {
            _, change in
            try spend(SearchCost.decryptRow)
            guard logRange.contains(change.index), count < limit || change.index == removed.last?.index else {
                return .stop
            }
            guard watched.includes(change) else { return .continue }
            removed.append(change)
            count += 1
            return .continue
        }
    }

    /// Collects the row if it changed in the range. A row is sealed at or after its last change, so one with an older
    /// revision need not be decrypted.
    private mutating func visitRow(at key: RawSpan, _ sealed: RawSpan) throws {
        try spend(SearchCost.visitRow)
        guard store.keyring.recordRevision(sealed) ?? .max >= logRange.lowerBound else { return }
        try spend(SearchCost.decryptRow)
        let row = try store.keyring.openRecord(sealed, table: store.tables[Watched.table].name, key: key)
        let changeIndex = try store.decode(store.tables[Watched.table]) {
            try watched.changeIndex(ofRow: row.span.bytes)
        }
        guard let changeIndex, logRange.contains(changeIndex) else { return }
        rows.append((changeIndex, key.withUnsafeBytes { [UInt8]($0) }))
    }

    mutating func page(in txn: borrowing ReadTransaction) throws -> Changes<Watched.Change> {
        let indexes = (rows.map(\.index) + removed.map(\.index)).sorted()
        let lastIndex = indexes.count >= limit ? indexes[limit - 1] : logRange.upperBound
        try spend(min(indexes.count, limit) * SearchCost.loadChange)
        // One log entry may remove a resource and create another with the same name, so removals come first.
        var changes = removed.filter { $0.index <= lastIndex }
        for key in Set(rows.filter { $0.index <= lastIndex }.map(\.key)).sorted(by: { $0.lexicographicallyPrecedes($1) }
        ) {
            // A row from the cache may have changed again. It then belongs to a later page.
            if let change = try Watched.change(at: key, in: store, txn), change.index <= lastIndex {
                changes.append(change)
            }
        }
        return .found(changes.sorted { $0.index < $1.index }, through: lastIndex)
    }

    private mutating func spend(_ cost: Int) throws(BudgetExceeded) {
        remainingBudget -= cost
        if remainingBudget < 0 { throw BudgetExceeded() }
    }
}
