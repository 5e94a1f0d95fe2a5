package import API
import ByteCodec
import LMDB
package import State

/// Where a list goes on: opaque bytes, valid for the account and sort order of the query that gave them, in either direction.
package struct ListCursor: Hashable, Sendable {
    /// Longest key behind account and sort order.
    private static let byteCountMax = StateKeys.nameBytesMax

    package let bytes: [UInt8]

    /// - Parameter bytes: What ``bytes`` was; nil if it cannot have been.
    package init?(_ bytes: [UInt8]) {
        guard (1...Self.byteCountMax).contains(bytes.count) else { return nil }
        self.bytes = bytes
    }
}

/// What ListSecrets asks.
package struct ListQuery: Sendable {
    package var account: AccountID
    package var order = SecretOrder.created
    package var isDescending = false
    /// `IncludePlannedDeletion`.
    package var includesScheduled = false
    /// Secrets of the page, at most ``StateLimits/secretsPerPageMax``.
    package var limit = StateLimits.secretsPerPageMax
    /// nil: from the beginning.
    package var cursor: ListCursor?
    /// What the names of all wanted secrets begin with. A list by name then looks at no others.
    package var namePrefix = ""
    /// Records that the page may open while it looks for matches.
    package var examinedMax = StateLimits.recordsExaminedPerPageMax

    package init(account: AccountID) { self.account = account }
}

/// One page of a list.
package struct ListPage: Sendable {
    package var records: [SecretRecord]
    /// Where the next page begins; nil on the last page. A page may have fewer records than the limit, or none, and a cursor.
    package var next: ListCursor?
}

extension SecretQueries {
    /// One page of the secrets of an account.
    ///
    /// Costs the page and not the number of secrets: it walks an index, opens the records of the page and one more (to know
    /// whether there is a next page), and stops at ``ListQuery/examinedMax`` when few records match.
    ///
    /// - Parameter isIncluded: The filters. Runs inside the read transaction: no waiting, no write.
    package func list(
        _ query: ListQuery, through items: ItemGate, where isIncluded: (SecretRecord) throws -> Bool = { _ in true }
    ) throws -> ListPage {
        try store.environment.read { txn in
            let prefix = ListKey.prefix(account: query.account, order: query.order)
            var walk = ListWalk(limit: min(max(query.limit, 1), StateLimits.secretsPerPageMax), examinedMax: query.examinedMax)
            // The key of a long name ends in a hash; its first half is the name's.
            let wanted = prefix.array + Array(query.namePrefix.utf8.prefix(query.order == .name ? StateKeys.nameBytesMax / 2 : 0))
            let start: Start<[UInt8]> = query.cursor.map { .after(prefix.array + $0.bytes) } ?? .edge
            try store.tables.listing.raw.forEach(
                prefix: wanted.span.bytes, from: start, order: query.isDescending ? .backward : .forward, in: txn
            ) { key, value in
                guard let entry = ListKey.decode(value: value) else { throw StoreError.corrupted(table: store.tables.listing.name) }
                if entry.isScheduled, !query.includesScheduled { return walk.skip(key) }
                guard walk.mayExamine() else { return .stop }
                guard var record = try record(row: entry.secret, in: txn) else { throw StoreError.corrupted(table: store.tables.listing.name) }
                for follower in observers { try follower.attachVisibleState(&record, isListed: true, in: store, txn) }
                return walk.visit(key, try isIncluded(record) && items.includes(ItemSelector(.secret, record.key.resource)) ? record : nil)
            }
            return ListPage(records: walk.records, next: walk.next(behind: prefix.count))
        }
    }
}

/// Collects a page and decides where it ends.
private struct ListWalk {
    let limit: Int
    let examinedMax: Int
    private(set) var records: [SecretRecord] = []
    private var examined = 0
    private var skipped = 0
    /// Key of the last entry that this page is done with.
    private var last: [UInt8]?
    /// Whether the walk ended before the end of the index.
    private var hasMore = false

    init(limit: Int, examinedMax: Int) { (self.limit, self.examinedMax) = (limit, examinedMax) }

    /// Whether one more record may be opened.
    mutating func mayExamine() -> Bool {
        guard examined < examinedMax else {
            hasMore = true
            return false
        }
        examined += 1
        return true
    }

    mutating func skip(_ key: RawSpan) -> Step {
        guard skipped < StateLimits.entriesSkippedPerPageMax else {
            hasMore = true
            return .stop
        }
        skipped += 1
        done(key)
        return .continue
    }

    /// - Parameter match: The record, or nil if the filters leave it out.
    mutating func visit(_ key: RawSpan, _ match: SecretRecord?) -> Step {
        if let match {
            // The first match that does not fit shows that there is a next page, which begins with it.
            guard records.count < limit else {
                hasMore = true
                return .stop
            }
            records.append(match)
        }
        done(key)
        return .continue
    }

    private mutating func done(_ key: RawSpan) { last = key.withUnsafeBytes { [UInt8]($0) } }

    func next(behind prefixCount: Int) -> ListCursor? {
        guard hasMore, let last else { return nil }
        return ListCursor(Array(last.dropFirst(prefixCount)))
    }
}

extension SecretQueries {
    /// Checks that the listing and the table of due deletions have exactly the rows that the secrets call for.
    func checkListing() throws -> TableCheck {
        try store.environment.read { txn in
            var (listed, scheduled) = (0, 0)
            try store.tables.secrets.raw.forEach(in: txn) { key, _ in
                guard let record = try record(row: key.array, in: txn) else { throw StoreError.corrupted(table: store.tables.secrets.name) }
                let (place, value) = (SecretSortKeys(record), ListKey.value(record).array)
                for order in SecretOrder.allCases {
                    guard try store.tables.listing.raw.get(ListKey.key(record, at: place, order: order).span.bytes, in: txn)?.array == value else {
                        throw StateDamage(cause: "the listing lacks \(arn(of: record))")
                    }
                    listed += 1
                }
                guard let date = place.deletionDate else { return .continue }
                guard try store.tables.deletions.raw.get(StateKeys.deletion(date: date, secret: record.number).span.bytes, in: txn)?.array == key.array
                else { throw StateDamage(cause: "the scheduled deletions lack \(arn(of: record))") }
                scheduled += 1
                return .continue
            }
            guard try store.tables.listing.raw.count(in: txn) == listed, try store.tables.deletions.raw.count(in: txn) == scheduled else {
                throw StateDamage(cause: "the listing names a secret that is missing")
            }
            return TableCheck(rowCount: listed, valueCount: 0, destroyedValueCount: 0)
        }
    }
}

extension SecretQueries {
    /// The secrets that rows of the table `policies` belong to. It walks over the index by creation, whose keys end with the secret's number.
    package func arns(ofPolicyRows keys: Set<[UInt8]>) throws -> [[UInt8]: SecretARN] {
        let prefixes = try store.accounts().map { ListKey.prefix(account: $0, order: .created) }
        var found: [[UInt8]: SecretARN] = [:]
        try store.environment.read { txn in
            for prefix in prefixes {
                try store.tables.listing.raw.forEach(prefix: prefix.span.bytes, in: txn) { key, value in
                    let number = key.withUnsafeBytes { Array($0.suffix(MemoryLayout<UInt64>.size)) }
                    guard keys.contains(number), let row = ListKey.decode(value: value)?.secret else { return .continue }
                    found[number] = try record(row: row, in: txn).map(arn(of:))
                    return .continue
                }
            }
        }
        return found
    }
}
