package import LMDB
package import State

/// A folder that a search has found.
package struct NameFolder: Equatable, Sendable {
    /// The full path, including the search prefix and a trailing slash.
    package let name: String
    /// The number of matching resources in the folder, at any depth. Always 1 unless the search counts them.
    package var count = 1
    /// Whether more resources match than were counted.
    package var hasMore = false
}

/// Collects one page of search results from a name index, in steps of bounded cost.
///
/// A page ends only when it is full or no name is left, and the next page starts right after its last entry. Neither
/// the length of a page nor its cursor therefore depends on resources that the caller may not see.
package struct NameScan<Index: NameIndex>: Sendable {
    package typealias Visibility = (Index.Record, borrowing ReadTransaction) throws -> Bool

    private let index: Index
    private let query: NameQuery
    private let items: ItemGate
    private let isFirstPage: Bool
    package private(set) var records: [Index.Record] = []
    package private(set) var folders: [NameFolder] = []
    /// The cursor of the next page; nil on the last page.
    package private(set) var nextCursor: [UInt8]?
    package private(set) var isDone = false
    /// How many records the scan has decrypted.
    private(set) var decryptedCount = 0
    private var remainingBudget = 0
    /// The total count of all folders on the page except the last.
    private var previousFoldersCount = 0
    /// The next key to visit. All earlier keys have been processed.
    private var position: [UInt8]
    /// The first possible key after the last entry of the page.
    private var pageEnd: [UInt8]
    /// The key ranges to scan, and the allowed prefixes that they were computed for.
    private var ranges: [[UInt8]] = []
    private var allowedPrefixes: Set<[UInt8]>?

    /// - Parameter cursor: The previous page's ``nextCursor``; empty for the first page.
    package init(_ query: NameQuery, in index: Index, from cursor: [UInt8], through items: ItemGate) {
        self.index = index
        self.query = query
        self.items = items
        isFirstPage = cursor.isEmpty
        position = cursor
        pageEnd = cursor
    }

    var isEmptyFirstPage: Bool { isFirstPage && records.isEmpty && folders.isEmpty }

    /// The approximate memory that the scan uses.
    package var byteCount: Int {
        records.reduce(0) { $0 + Index.byteCount(of: $1) } + ranges.reduce(0) { $0 + $1.count + 48 }
    }

    /// Continues the scan in its own read transaction, until the page is complete or the step's budget is spent.
    ///
    /// - Parameter allowedPrefixes: The caller's `CallerPolicies.allowedResourcePrefixes(of:)`. Only names on which the
    ///   caller may have a permission are scanned, so the cost depends on what the caller may see.
    /// - Parameter isVisible: Nil if policies show the caller every row. A local call's folders are then counted from
    ///   the keys alone.
    package mutating func step(within allowedPrefixes: Set<[UInt8]>, of store: StateStore, where isVisible: Visibility?)
        throws
    {
        if self.allowedPrefixes != allowedPrefixes {
            let prefixes = try Index.namePrefixes(within: allowedPrefixes, for: query, in: store)
            let names = query.names?.filter { prefixes.contains(where: $0.starts(with:)) }
            ranges = Index.ranges(names.map(Array.init) ?? prefixes, under: query.prefix)
            self.allowedPrefixes = allowedPrefixes
        }
        remainingBudget = Index.costs.stepMax
        try store.environment.read { txn in
            for range in ranges {
                while position.starts(with: range) || position.lexicographicallyPrecedes(range) {
                    guard let resumeKey = try scan(range, store, txn, isVisible) else { break }
                    position = resumeKey
                    if isDone || remainingBudget <= 0 { return }
                }
            }
            isDone = true
        }
        if isDone { ranges = [] }
    }

    /// Visits the keys of a range, starting at ``position``.
    ///
    /// - Returns: The key at which to resume, or nil at the end of the range.
    private mutating func scan(
        _ range: [UInt8], _ store: StateStore, _ txn: borrowing ReadTransaction, _ isVisible: Visibility?
    ) throws -> [UInt8]? {
        let accountPrefix = Index.keyPrefix(of: query.account)
        let prefix = accountPrefix + range
        let query = query
        let isFiltered = isVisible != nil || items.filtersLists
        var resumeKey: [UInt8]?
        try store.tables[Index.table].raw.forEach(
            prefix: prefix.span.bytes, from: .at(accountPrefix + position), in: txn
        ) { rowKey, value in
            let key = rowKey.extracting(accountPrefix.count...)
            remainingBudget -= 1
            visit: if key.withUnsafeBytes({ Index.mayMatch($0, query) }) {
                let folder = key.withUnsafeBytes { query.folder(of: $0.prefix(Index.folderBytesMax)) }
                var record: Index.Record?
                if folder == nil || isFiltered || key.withUnsafeBytes(Index.isTruncated) {
                    record = try matchingRecord(at: rowKey, value: value, store, txn)
                    guard let record, try isVisible?(record, txn) ?? true,
                        try items.includes(
                            ItemSelector(
                                Index.itemKind, ResourceKey(account: query.account, name: Index.name(of: record))))
                    else { break visit }
                }
                try add(record, key: key, in: folder, store, txn)
                // One resource is enough to show that a folder exists.
                if isDone || folder != nil && (query.folderGrouping == .folders || folders.last?.hasMore == true) {
                    resumeKey = pageEnd
                }
            }
            if resumeKey == nil, remainingBudget <= 0 { resumeKey = key.withUnsafeBytes { Array($0) + [0] } }
            return resumeKey == nil ? .continue : .stop
        }
        return resumeKey
    }

    /// Loads the record of a row. Returns nil if it turns out not to match the query.
    private mutating func matchingRecord(
        at key: RawSpan, value: RawSpan, _ store: StateStore, _ txn: borrowing ReadTransaction
    ) throws -> Index.Record? {
        guard let record = try index.record(at: key, value: value, in: store, txn) else { return nil }
        decryptedCount += 1
        remainingBudget -= Index.costs.record
        return Array(Index.name(of: record).utf8).withUnsafeBytes(query.matches) ? record : nil
    }

    private mutating func add(
        _ record: Index.Record?, key: RawSpan, in folder: [UInt8]?, _ store: StateStore,
        _ txn: borrowing ReadTransaction
    ) throws {
        if let folder, folders.last?.name.utf8.elementsEqual(folder) == true {
            let lastIndex = folders.count - 1
            let limits = query.folderCountLimits
            if folders[lastIndex].count < (previousFoldersCount < limits.laterFrom ? limits.first : limits.later) {
                folders[lastIndex].count += 1
            } else {
                folders[lastIndex].hasMore = true
            }
        } else if records.count + folders.count == query.limit {
            nextCursor = pageEnd
            isDone = true
        } else if let folder {
            previousFoldersCount += folders.last?.count ?? 0
            folders.append(NameFolder(name: String(decoding: folder, as: UTF8.self)))
            pageEnd = folder.dropLast() + [UInt8(ascii: "/") + 1]
        } else if var record {
            try Index.complete(&record, in: store, txn)
            records.append(record)
            pageEnd = key.withUnsafeBytes { Array($0) + [0] }
        }
    }
}
