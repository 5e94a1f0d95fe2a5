internal import ByteCodec
internal import Identities
internal import Keyring
internal import LMDB
package import State

extension TableDescription {
    /// Maps a ``RequestKey`` to its sealed ``AccessRequestRecord``. It is not replicated to other regions.
    static let accessRequests = TableDescription(
        "accessRequests", snapshotOrder: 33, sweep: .sealed(SweptTable(rawValue: 24)), verify: nil)
}

/// The keys of the table `accessRequests`, and their prefixes: `1 if open, else 2 | account | ID`.
enum RequestKey {
    static func open(_ account: AccountID?, _ idPrefix: String = "") -> [UInt8] { [1] + suffix(account, idPrefix) }

    static func ended(_ account: AccountID?, _ idPrefix: String = "") -> [UInt8] { [2] + suffix(account, idPrefix) }

    static func of(_ request: AccessRequestRecord) -> [UInt8] {
        request.isOpen ? open(request.account, request.id) : ended(request.account, request.id)
    }

    private static func suffix(_ account: AccountID?, _ idPrefix: String) -> [UInt8] {
        account.map { StateKeys.account($0).array + idPrefix.utf8 } ?? []
    }
}

extension StateStore {
    /// Returns the pending and approved requests. The leader closes each within a second of its end.
    package func openAccessRequests(in account: AccountID? = nil) throws -> [AccessRequestRecord] {
        try environment.read { txn in try accessRequests(RequestKey.open(account), txn) }
    }

    package func endedAccessRequests(in account: AccountID? = nil) throws -> [AccessRequestRecord] {
        try environment.read { txn in try accessRequests(RequestKey.ended(account), txn) }
    }

    /// Returns the ended approvals whose grant asked for a rotation, until that is recorded; oldest first.
    package func accessRequestsAwaitingRotation() throws -> [AccessRequestRecord] {
        try accessRequests(in: .awaitingRotation, before: Timestamp(millisecondsSince1970: .max))
    }

    func removableAccessRequests(at now: Timestamp) throws -> [AccessRequestRecord] {
        try accessRequests(in: .removable, before: now)
    }

    func openAccessRequests(of person: PersonIdentity, in account: AccountID) throws -> [AccessRequestRecord] {
        let prefix = RequestKey.open(account, AccessRequestRecord.idPrefix(of: person.subject))
        return try environment.read { txn in try accessRequests(prefix, txn) }.filter {
            $0.requester.isSame(as: person)
        }
    }

    func accessRequest(_ id: String, in account: AccountID) throws -> AccessRequestRecord? {
        try environment.read { txn in try accessRequest(id, in: account, txn) }
    }

    func accessRequest(_ id: String, in account: AccountID, _ txn: borrowing some Transaction & ~Copyable) throws
        -> AccessRequestRecord?
    {
        if let request = try accessRequest(at: RequestKey.open(account, id), txn) { return request }
        return try accessRequest(at: RequestKey.ended(account, id), txn)
    }

    func accessRequests(_ prefix: [UInt8], _ txn: borrowing some Transaction & ~Copyable) throws
        -> [AccessRequestRecord]
    {
        let table = tables[.accessRequests]
        var requests: [AccessRequestRecord] = []
        try table.raw.forEach(prefix: prefix.span.bytes, from: .edge, in: txn) { key, sealed in
            requests.append(try decodeRequest(try keyring.openRecord(sealed, table: table.name, key: key)))
            return .continue
        }
        return requests
    }

    /// Returns the limit that another open request of a person would exceed, if any.
    func openRequestLimitFailure(idPrefix: String, in account: AccountID, _ txn: borrowing some Transaction & ~Copyable)
        throws -> AccessRequestFailure?
    {
        if try rowCount(RequestKey.open(account, idPrefix), txn) >= Transition.openRequestsPerPersonMax {
            return .tooManyOfPerson
        }
        return try rowCount(RequestKey.open(account), txn) >= Transition.openRequestsPerAccountMax
            ? .tooManyOfAccount : nil
    }

    private func rowCount(_ prefix: [UInt8], _ txn: borrowing some Transaction & ~Copyable) throws -> Int {
        var count = 0
        try tables[.accessRequests].raw.forEach(prefix: prefix.span.bytes, from: .edge, in: txn) { _, _ in
            count += 1
            return .continue
        }
        return count
    }

    func accessRequest(at key: [UInt8], _ txn: borrowing some Transaction & ~Copyable) throws
        -> AccessRequestRecord?
    {
        try open(tables[.accessRequests], key: key.span.bytes, in: txn).map(decodeRequest)
    }

    private func decodeRequest(_ row: [UInt8]) throws -> AccessRequestRecord {
        try decode(tables[.accessRequests]) { try ByteReader.decode(row.span.bytes, AccessRequestRecord.init(from:)) }
    }

    private func accessRequests(in group: EndedRequests, before end: Timestamp) throws -> [AccessRequestRecord] {
        try withIndex(EndedRequests.self) { index, txn in
            var requests: [AccessRequestRecord] = []
            for entry in index.entries(of: group, before: end) {
                if let request = try accessRequest(at: entry.key, txn) { requests.append(request) }
            }
            return requests
        }
    }
}

extension AccessRequestRecord {
    /// Nil while the request is open or waits for its rotation.
    var removableAt: Timestamp? {
        rotation == .pending ? nil : endedAt?.adding(milliseconds: Self.retentionMilliseconds)
    }
}

private enum EndedRequests: RowGroup {
    case awaitingRotation, removable

    static var table: TableDescription { .accessRequests }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        guard let request = try store.accessRequest(at: key, txn), let endedAt = request.endedAt else { return [:] }
        return request.removableAt.map { [.removable: $0] } ?? [.awaitingRotation: endedAt]
    }
}
