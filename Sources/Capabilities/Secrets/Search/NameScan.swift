internal import ByteCodec
internal import LMDB
internal import State

/// A folder that a search has found.
package struct SecretFolder: Equatable, Sendable {
    /// The full path, including the search prefix and a trailing slash.
    package let name: String
    /// The number of matching secrets in the folder, at any depth. Always 1 unless the search counts them.
    package var secretCount = 1
    /// Whether more secrets match than were counted.
    package var hasMore = false
}

/// Collects one page of search results from the name index, in steps of bounded cost.
///
/// A page ends only when it is full or no name is left, and the next page starts right after its last entry. Neither
/// the length of a page nor its cursor therefore depends on secrets that the caller may not see.
package struct NameScan: Sendable {
    /// The cost budget of one step, which amounts to a few milliseconds. Visiting a key costs 1.
    static let stepCostMax = 64_000
    private static let recordCost = 64

    private let query: NameQuery
    package private(set) var records: [SecretRecord] = []
    package private(set) var folders: [SecretFolder] = []
    /// The cursor of the next page; nil on the last page.
    package private(set) var nextCursor: [UInt8]?
    private(set) var isDone = false
    /// How many records the scan has decrypted.
    private(set) var decryptedCount = 0
    private var remainingBudget = 0
    /// The total secret count of all folders on the page except the last.
    private var previousFoldersSecretCount = 0
    /// The next key to visit. All earlier keys have been processed.
    private var position: [UInt8]
    /// The first possible key after the last entry of the page.
    private var pageEnd: [UInt8]

    /// - Parameter cursor: The previous page's ``nextCursor``; empty for the first page.
    init(_ query: NameQuery, from cursor: [UInt8]) {
        self.query = query
        position = cursor
        pageEnd = cursor
    }

    /// Continues the scan in its own read transaction, until the page is complete or the step's budget is spent.
    mutating func step(
        through ranges: NameRanges, of store: StateStore, where isVisible: (SecretAccessAttributes) throws -> Bool
    ) throws {
        remainingBudget = Self.stepCostMax
        try store.environment.read { txn in
            for range in ranges.prefixes {
                while position.starts(with: range) || position.lexicographicallyPrecedes(range) {
                    guard let resumeKey = try scan(range, store, txn, isVisible) else { break }
                    position = resumeKey
                    if isDone || remainingBudget <= 0 { return }
                }
            }
            isDone = true
        }
    }

    /// Visits the keys of a range, starting at ``position``.
    ///
    /// - Returns: The key at which to resume, or nil at the end of the range.
    private mutating func scan(
        _ range: [UInt8], _ store: StateStore, _ txn: borrowing ReadTransaction,
        _ isVisible: (SecretAccessAttributes) throws -> Bool
    ) throws -> [UInt8]? {
        let indexPrefix = ListKey.prefix(account: query.account, order: .name).array
        let prefix = indexPrefix + range
        var resumeKey: [UInt8]?
        try store.tables.listing.raw.forEach(prefix: prefix.span.bytes, from: .at(indexPrefix + position), in: txn) {
            key, value in
            let name = key.extracting(indexPrefix.count...)
            remainingBudget -= 1
            if name.withUnsafeBytes(query.mayMatch), let record = try loadMatchingRecord(value, store, txn),
                try isVisible(store.accessAttributes(of: record, in: txn))
            {
                let (key, folder) = name.withUnsafeBytes { (Array($0), query.folder(ofKey: $0)) }
                try add(record, key: key, in: folder, store, txn)
                // One secret is enough to show that a folder exists.
                if isDone || folder != nil && (query.folderGrouping == .folders || folders.last?.hasMore == true) {
                    resumeKey = pageEnd
                }
            }
            if resumeKey == nil, remainingBudget <= 0 { resumeKey = name.withUnsafeBytes { Array($0) + [0] } }
            return resumeKey == nil ? .continue : .stop
        }
        return resumeKey
    }

    /// Loads the record of an index entry. Returns nil if the secret turns out not to match the query.
    private mutating func loadMatchingRecord(_ value: RawSpan, _ store: StateStore, _ txn: borrowing ReadTransaction)
        throws
        -> SecretRecord?
    {
        guard let entry = ListKey.decode(value: value) else {
            throw StoreError.corrupted(table: store.tables.listing.name)
        }
        guard query.includesScheduled || !entry.isScheduled else { return nil }
        guard let record = try store.record(row: entry.secret, in: txn) else {
            throw StoreError.corrupted(table: store.tables.listing.name)
        }
        decryptedCount += 1
        remainingBudget -= Self.recordCost
        return record.name.rawValue.utf8.span.withUnsafeBytes(query.matches) ? record : nil
    }

    private mutating func add(
        _ matchingRecord: SecretRecord, key: [UInt8], in folder: [UInt8]?, _ store: StateStore,
        _ txn: borrowing ReadTransaction
    ) throws {
        if let folder, folders.last?.name.utf8.elementsEqual(folder) == true {
            let lastIndex = folders.count - 1
            let countMax =
                previousFoldersSecretCount < query.folderCountLimits.laterFrom
                ? query.folderCountLimits.first : query.folderCountLimits.later
            if folders[lastIndex].secretCount < countMax {
                folders[lastIndex].secretCount += 1
            } else {
                folders[lastIndex].hasMore = true
            }
        } else if records.count + folders.count == query.limit {
            nextCursor = pageEnd
            isDone = true
        } else if let folder {
            previousFoldersSecretCount += folders.last?.secretCount ?? 0
            folders.append(SecretFolder(name: String(decoding: folder, as: UTF8.self)))
            pageEnd = folder.dropLast() + [UInt8(ascii: "/") + 1]
        } else {
            var record = matchingRecord
            for observer in store.secretObservers {
                try observer.attachVisibleState(&record, isListed: true, in: store, txn)
            }
            records.append(record)
            pageEnd = key + [0]
        }
    }
}
