internal import API
internal import ByteCodec
internal import LMDB
internal import State

/// Scans an account's parameters in name order to produce one page.
///
/// It seeks to where the previous page ended and stops when its budget is spent, so the cost of a page does not depend
/// on the number of parameters.
struct ParameterScan {
    /// The cursor is nil once the scan has ended.
    typealias Page<Item> = (matches: [(id: ParameterID, item: Item)], cursor: String?)

    /// The part of the table that may contain matching parameters.
    enum Range {
        case names([ParameterName])
        case startingWith([String])
        /// Direct children of the path only; deeper levels are skipped.
        case oneLevel(ParameterPath)

        fileprivate var paths: [String] {
            switch self {
            case .names(let names): names.map(\.path)
            case .startingWith(let prefixes): prefixes
            case .oneLevel(let path): [path.prefix]
            }
        }
    }

    /// Work units of roughly one microsecond each.
    private enum Cost {
        static let visitKey = 1
        static let decryptRow = 8
        static let bytesPerUnit = 512
    }

    private let store: StateStore
    private let account: AccountID
    private let range: Range
    private let content: ItemGate.ListContent
    private let items: ItemGate
    private let accountKey: [UInt8]
    private var budgetLeft: Int
    /// All keys up to and including this one have been processed.
    private var lastKey: [UInt8]

    /// Authorize the call first.
    ///
    /// - Throws: ServiceUnavailable for the values of a range that a standby has taken over.
    init(
        of content: ItemGate.ListContent, in range: Range, account: AccountID, budget: Int, through items: ItemGate,
        _ store: StateStore
    ) throws(APIError) {
        self.store = store
        self.account = account
        self.range = range
        self.content = content
        self.items = items
        budgetLeft = budget
        accountKey = StateKeys.account(account).array
        lastKey = accountKey
        guard content == .values else { return }
        let match: ItemSelector.Match = if case .oneLevel = range { .name } else { .prefix }
        try items.requireCurrent(
            range.paths.map { ItemSelector(.parameter, ResourceKey(account: account, name: $0), match: match) })
    }

    /// - Parameter cursor: The cursor returned with the previous page.
    /// - Parameter transform: Maps a parameter to its item, or to nil to omit it. It must return nil for parameters
    ///   outside the range.
    mutating func page<Item>(
        after cursor: String?, limit: Int, _ transform: (ParameterRecord, borrowing ReadTransaction) throws -> Item?
    ) throws(APIError) -> Page<Item> {
        if let cursor { lastKey += cursor.utf8 }
        let page = try ParameterReader.query(store) { txn in try collect(limit: limit, in: txn, transform) }
        if content == .values {
            try items.requireCurrent(page.matches.map { ItemSelector(.parameter, $0.id.resource) })
        }
        if page.matches.isEmpty, cursor == nil, items.filtersLists {
            // DescribeParameters without a path scans `/`, and its empty result is not refused.
            for path in range.paths where path != "/" || content == .values {
                try items.checkEmptyPage(of: .parameter, under: path)
            }
        }
        return page
    }

    private mutating func collect<Item>(
        limit: Int, in txn: borrowing ReadTransaction,
        _ transform: (ParameterRecord, borrowing ReadTransaction) throws -> Item?
    ) throws -> Page<Item> {
        var matches: [(id: ParameterID, item: Item)] = []
        for prefix in keyPrefixes {
            while let (key, record) = try nextRow(startingWith: prefix, in: txn) {
                if let record, let item = try transform(record, txn),
                    try items.includes(ItemSelector(.parameter, record.id.resource))
                {
                    // Stop only after finding one more item, which proves that the next page is not empty.
                    guard matches.count < limit else { return (matches, cursor) }
                    matches.append((record.id, item))
                }
                lastKey = key
                guard budgetLeft > 0 else { return (matches, cursor) }
            }
        }
        return (matches, nil)
    }

    private var cursor: String { String(decoding: lastKey.dropFirst(accountKey.count), as: UTF8.self) }

    /// The key prefixes of the range, in table order.
    private var keyPrefixes: [[UInt8]] {
        let keyPrefixes =
            switch range {
            case .names(let names): names.map { ParameterID(account: account, name: $0).key.array }
            case .startingWith(let starts): starts.map { ParameterID.keyPrefix(of: account, startingWith: $0) }
            case .oneLevel(let path): [ParameterID.keyPrefix(of: account, startingWith: path.prefix)]
            }
        return keyPrefixes.sorted { $0.lexicographicallyPrecedes($1) }
    }

    /// Returns the first row after ``lastKey``. For a row that is nested deeper than requested, it returns no record,
    /// and a key that skips the whole subtree.
    private mutating func nextRow(
        startingWith prefix: [UInt8], in txn: borrowing ReadTransaction
    ) throws -> (key: [UInt8], record: ParameterRecord?)? {
        var result: (key: [UInt8], record: ParameterRecord?)?
        let start: Start<[UInt8]> = lastKey.lexicographicallyPrecedes(prefix) ? .edge : .after(lastKey)
        try store.tables.parameters.raw.forEach(prefix: prefix.span.bytes, from: start, in: txn) { row, sealed in
            let key = row.withUnsafeBytes { [UInt8]($0) }
            budgetLeft -= Cost.visitKey
            if case .names = range, key != prefix { return .stop }
            if case .oneLevel(let path) = range, path.prefix.utf8.count <= ParameterID.truncatedNameByteCount,
                let slash = key[prefix.count...].firstIndex(of: ParameterName.slash)
            {
                result = (Array(key[...slash]) + [0x7F], nil)
            } else {
                budgetLeft -= Cost.decryptRow + sealed.byteCount / Cost.bytesPerUnit
                result = (key, try store.parameters.parameter(sealed: sealed, at: row))
            }
            return .stop
        }
        return result
    }
}
