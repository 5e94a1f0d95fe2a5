internal import ByteCodec
internal import LMDB
internal import State

/// Scans an account's parameters in name order to produce one page.
///
/// It seeks to where the previous page ended and stops when its budget is spent, so the cost of a page does not depend
/// on the number of parameters.
struct ParameterScan {
    /// The part of the table that may contain matching parameters.
    enum Range {
        case names([ParameterName])
        case startingWith([String])
        /// Direct children of the path only; deeper levels are skipped.
        case oneLevel(ParameterPath)
    }

    /// Work units of roughly one microsecond each.
    private enum Cost {
        static let visitKey = 1
        static let decryptRow = 8
        static let bytesPerUnit = 512
    }

    private let store: StateStore
    private let account: AccountID
    private let accountKey: [UInt8]
    private var budgetLeft: Int
    /// All keys up to and including this one have been processed.
    private var lastKey: [UInt8]

    /// - Parameter cursor: The cursor returned with the previous page.
    init(of account: AccountID, after cursor: String?, budget: Int, in store: StateStore) {
        self.store = store
        self.account = account
        budgetLeft = budget
        accountKey = StateKeys.account(account).array
        lastKey = accountKey + (cursor ?? "").utf8
    }

    /// - Parameter transform: Maps a parameter to its item, or to nil to omit it. It must return nil for parameters
    ///   outside `range`.
    /// - Returns: The items, and a cursor unless the scan has ended.
    mutating func page<Item>(
        of range: Range, limit: Int, in txn: borrowing ReadTransaction, _ transform: (ParameterRecord) throws -> Item?
    ) throws -> (items: [Item], cursor: String?) {
        var items: [Item] = []
        for prefix in prefixes(of: range) {
            while let (key, record) = try nextRow(startingWith: prefix, of: range, in: txn) {
                if let record, let item = try transform(record) {
                    // Stop only after finding one more item, which proves that the next page is not empty.
                    guard items.count < limit else { return (items, cursor) }
                    items.append(item)
                }
                lastKey = key
                guard budgetLeft > 0 else { return (items, cursor) }
            }
        }
        return (items, nil)
    }

    private var cursor: String { String(decoding: lastKey.dropFirst(accountKey.count), as: UTF8.self) }

    /// The key prefixes for `range`, in table order.
    private func prefixes(of range: Range) -> [[UInt8]] {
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
        startingWith prefix: [UInt8], of range: Range, in txn: borrowing ReadTransaction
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
