internal import ByteCodec
internal import LMDB
internal import Secrets
internal import State

/// One page of a search by name, filled in short steps.
///
/// Unlike a ``ParameterScan``, it continues until the page is full, so a page's length reveals nothing about parameters
/// that the caller cannot see.
struct ParameterSearch: Sendable {
    struct Folder: Equatable, Sendable {
        /// The folder's path, with a trailing slash.
        let name: String
        var count: Int64
    }

    /// Work units of roughly 0.1 microseconds each.
    private enum Cost {
        static let stepBudget = 40_000
        static let visitKey = 2
        static let decryptRow = 150
    }

    private static let arnResourceType = Array("parameter".utf8)

    private let account: AccountID
    private let prefix: [UInt8]
    private let substring: NameSubstring
    private let groupsByFolder: Bool
    private let limit: Int

    private(set) var records: [ParameterRecord] = []
    private(set) var folders: [Folder] = []
    /// Where the next page begins; nil on the last page.
    private(set) var cursor: String?
    private(set) var isDone = false
    /// The next key to visit, without the account prefix. All earlier keys have been processed.
    private var position: [UInt8]
    private var budgetLeft = 0

    init(in account: AccountID, prefix: String, text: String, groupsByFolder: Bool, limit: Int, from cursor: String?) {
        self.account = account
        self.groupsByFolder = groupsByFolder
        self.limit = limit
        self.prefix = Array((prefix.utf8.first == ParameterName.slash ? prefix : "/" + prefix).utf8)
        substring = NameSubstring(text)
        position = Array((cursor ?? "").utf8)
    }

    /// Continues the search in its own read transaction, until the page is complete or the step's budget is spent.
    ///
    /// - Parameter allowedPrefixes: The prefixes outside which the caller has no permissions, from
    ///   ``CallerPolicies/allowedResourcePrefixes(of:)``.
    /// - Parameter isVisible: Nil if the caller can see every parameter. A folder's parameters are then counted from
    ///   their keys alone.
    mutating func step(
        within allowedPrefixes: Set<[UInt8]>, of store: StateStore, where isVisible: ((ParameterRecord) throws -> Bool)?
    ) throws {
        budgetLeft = Cost.stepBudget
        let accountKey = StateKeys.account(account).array
        try store.environment.read { txn in
            for range in Self.ranges(within: allowedPrefixes, under: prefix)
            where position.starts(with: range) || position.lexicographicallyPrecedes(range) {
                let start = accountKey + range
                try store.tables.parameters.raw.forEach(
                    prefix: start.span.bytes, from: .at(accountKey + position), in: txn
                ) { row, sealed in
                    let key = row.extracting(accountKey.count...).withUnsafeBytes { [UInt8]($0) }
                    position = key
                    guard budgetLeft > 0 else { return .stop }
                    try visit(key, isVisible) { try store.parameter(sealed: sealed, at: row) }
                    position.append(0)
                    return isDone ? .stop : .continue
                }
                if isDone || budgetLeft <= 0 { return }
            }
            isDone = true
        }
    }

    /// The key prefixes that have to be scanned, in table order.
    static func ranges(within allowedPrefixes: Set<[UInt8]>, under prefix: [UInt8]) -> [[UInt8]] {
        let allowedNamePrefixes = allowedPrefixes.filter {
            $0.starts(with: Self.arnResourceType) || Self.arnResourceType.starts(with: $0)
        }
        .map { Array($0.dropFirst(Self.arnResourceType.count)) }
        let intersections = allowedNamePrefixes.compactMap {
            $0.starts(with: prefix) ? $0 : prefix.starts(with: $0) ? prefix : nil
        }
        return intersections.map { Array($0.prefix(ParameterID.truncatedNameByteCount)) }.sorted {
            $0.lexicographicallyPrecedes($1)
        }
    }

    private mutating func visit(
        _ key: [UInt8], _ isVisible: ((ParameterRecord) throws -> Bool)?, open: () throws -> ParameterRecord
    ) throws {
        budgetLeft -= Cost.visitKey
        let isTruncated =
            key.count > ParameterID.truncatedNameByteCount
            && key[ParameterID.truncatedNameByteCount] == UInt8(ascii: "~")
        guard isTruncated || matches(key) else { return }
        let slash = groupsByFolder ? key.dropFirst(prefix.count).firstIndex(of: ParameterName.slash) : nil
        var record: ParameterRecord?
        if isTruncated || slash == nil || isVisible != nil {
            budgetLeft -= Cost.decryptRow
            let decryptedRecord = try open()
            guard matches(Array(decryptedRecord.id.name.path.utf8)), try isVisible?(decryptedRecord) ?? true else {
                return
            }
            record = decryptedRecord
        }
        if let slash, folders.last?.name.utf8.elementsEqual(key[...slash]) == true {
            folders[folders.count - 1].count += 1
        } else if records.count + folders.count == limit {
            cursor = String(decoding: key, as: UTF8.self)
            isDone = true
        } else if let slash {
            folders.append(Folder(name: String(decoding: key[...slash], as: UTF8.self), count: 1))
        } else if let record {
            records.append(record)
        }
    }

    private func matches(_ name: [UInt8]) -> Bool {
        name.starts(with: prefix) && name.withUnsafeBytes(substring.occurs)
    }
}
