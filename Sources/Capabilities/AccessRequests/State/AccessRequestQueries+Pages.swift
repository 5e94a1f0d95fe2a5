internal import LMDB
internal import State

/// A request's place in the order of creation. It stays the same when the request ends.
struct RequestPosition: Comparable {
    let createdAt: Timestamp
    let id: String

    init(_ request: AccessRequestRecord) {
        createdAt = request.createdAt
        id = request.id
    }

    init?(token: String) {
        let parts = token.split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count == 2, let milliseconds = Int64(parts[0]), milliseconds < .max else { return nil }
        createdAt = Timestamp(millisecondsSince1970: milliseconds)
        id = String(parts[1])
    }

    var token: String { "\(createdAt.millisecondsSince1970)-\(id)" }

    static func < (left: Self, right: Self) -> Bool { (left.createdAt, left.id) < (right.createdAt, right.id) }
}

extension AccessRequestQueries {
    /// Returns one page of requests, newest first. It decrypts only the rows from the cursor to the end of the page.
    func newest(
        in account: AccountID, includingEnded: Bool, before cursor: RequestPosition?, limit: Int,
        where isIncluded: (AccessRequestRecord) -> Bool
    ) throws -> [AccessRequestRecord] {
        let end = Timestamp(millisecondsSince1970: cursor.map { $0.createdAt.millisecondsSince1970 + 1 } ?? .max)
        // The rows are read outside the index's lock, which the task that closes requests also needs.
        let entries = try store.withIndex(RequestsByCreation.self) { index, _ in
            index.entries(of: includingEnded ? .all(account) : .open(account), before: end)
        }
        let idOffset = AccessRequestRecord.key(isOpen: true, account).bytes.count
        var requests: [AccessRequestRecord] = []
        try store.environment.read { txn in
            for entry in entries.reversed() {
                // Within one millisecond the index is not ordered by ID, so the last one is read to its end.
                if requests.count >= limit, entry.time != requests.last?.createdAt { break }
                let id = String(decoding: entry.key.dropFirst(idOffset), as: UTF8.self)
                guard let request = try record(id, in: account, txn), isIncluded(request) else { continue }
                if cursor.map({ RequestPosition(request) < $0 }) ?? true { requests.append(request) }
            }
        }
        return Array(requests.sorted { RequestPosition($0) > RequestPosition($1) }.prefix(limit))
    }
}

private enum RequestsByCreation: RowGroup {
    case all(AccountID)
    case open(AccountID)

    static var table: TableDescription { .accessRequests }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        guard let request = try store.accessRequests.request(atRow: key, in: txn) else { return [:] }
        var groups = [Self.all(request.account): request.createdAt]
        if request.isOpen { groups[.open(request.account)] = request.createdAt }
        return groups
    }
}
