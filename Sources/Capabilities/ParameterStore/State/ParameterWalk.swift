internal import ByteCodec
internal import LMDB
internal import State

/// One page's part of a walk over an account's parameters, by name.
///
/// It seeks to where the last page ended, and stops when its effort is used up. So a page costs the same however many parameters there are.
struct ParameterWalk {
    /// Where wanted parameters may be.
    enum Range {
        case names([ParameterName])
        case startingWith([String])
        /// The levels further down are jumped over.
        case oneLevel(ParameterPath)
    }

    /// In about microseconds.
    private enum Effort {
        static let look = 1
        static let open = 8
        static let bytesPerUnit = 512
    }

    private let store: StateStore
    private let account: AccountID
    private let accountKey: [UInt8]
    private var effortLeft: Int
    /// The page has dealt with all keys up to this one.
    private var last: [UInt8]

    /// - Parameter cursor: From the last page.
    init(of account: AccountID, after cursor: String?, effortMax: Int, in store: StateStore) {
        (self.store, self.account, effortLeft, accountKey) = (store, account, effortMax, StateKeys.account(account).array)
        last = accountKey + (cursor ?? "").utf8
    }

    /// - Parameter pick: What the page shows of a parameter; nil for one that it leaves out, as it must one that is outside of `range`.
    /// - Returns: A cursor unless the walk is at its end.
    mutating func page<Item>(
        of range: Range, limit: Int, in txn: borrowing ReadTransaction, _ pick: (ParameterRecord) throws -> Item?
    ) throws -> (items: [Item], cursor: String?) {
        var items: [Item] = []
        for prefix in prefixes(of: range) {
            while let (key, record) = try next(startingWith: prefix, of: range, in: txn) {
                if let record, let item = try pick(record) {
                    // Only now it is known that another page will not be empty.
                    guard items.count < limit else { return (items, cursor) }
                    items.append(item)
                }
                last = key
                guard effortLeft > 0 else { return (items, cursor) }
            }
        }
        return (items, nil)
    }

    private var cursor: String { String(decoding: last.dropFirst(accountKey.count), as: UTF8.self) }

    /// In the order of the table.
    private func prefixes(of range: Range) -> [[UInt8]] {
        let all =
            switch range {
            case .names(let names): names.map { ParameterID(account: account, name: $0).key.array }
            case .startingWith(let starts): starts.map { ParameterID.keys(of: account, startingWith: $0) }
            case .oneLevel(let path): [ParameterID.keys(of: account, startingWith: path.prefix)]
            }
        return all.sorted { $0.lexicographicallyPrecedes($1) }
    }

    /// The first row behind ``last``. For a row on a deeper level than is wanted: no record, and a key behind all of that level.
    private mutating func next(
        startingWith prefix: [UInt8], of range: Range, in txn: borrowing ReadTransaction
    ) throws -> (key: [UInt8], record: ParameterRecord?)? {
        var found: (key: [UInt8], record: ParameterRecord?)?
        let start: Start<[UInt8]> = last.lexicographicallyPrecedes(prefix) ? .edge : .after(last)
        try store.tables.parameters.raw.forEach(prefix: prefix.span.bytes, from: start, in: txn) { row, sealed in
            let key = row.withUnsafeBytes { [UInt8]($0) }
            effortLeft -= Effort.look
            if case .names = range, key != prefix { return .stop }
            if case .oneLevel(let path) = range, path.prefix.utf8.count <= ParameterID.keptByteCount,
                let slash = key[prefix.count...].firstIndex(of: ParameterName.slash)
            {
                found = (Array(key[...slash]) + [0x7F], nil)
            } else {
                effortLeft -= Effort.open + sealed.byteCount / Effort.bytesPerUnit
                found = (key, try store.parameter(sealed: sealed, at: row))
            }
            return .stop
        }
        return found
    }
}
