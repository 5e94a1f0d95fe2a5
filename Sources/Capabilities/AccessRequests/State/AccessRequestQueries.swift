internal import Identities
internal import LMDB
package import State

extension TableDescription {
    /// Holds the ``AccessRequestRecord``s, and who has had a right to each personal login. It is not replicated to other
    /// regions.
    package static let accessRequests = TableDescription(
        "accessRequests", snapshotOrder: 33, sweep: .sealed(SweptTable(rawValue: 24)), verify: nil)
}

extension StateStore {
    package var accessRequests: AccessRequestQueries { AccessRequestQueries(store: self) }
}

/// Reads access requests.
package struct AccessRequestQueries: Sendable {
    let store: StateStore

    /// Returns the pending and approved requests. The leader closes each within a second of its end.
    package func open(in account: AccountID? = nil) throws -> [AccessRequestRecord] {
        try store.rows(AccessRequestRecord.key(isOpen: true, account))
    }

    package func ended(in account: AccountID? = nil) throws -> [AccessRequestRecord] {
        try store.rows(AccessRequestRecord.key(isOpen: false, account))
    }

    /// Returns the ended approvals that call for a rotation, until that is recorded; oldest first.
    package func awaitingRotation() throws -> [AccessRequestRecord] {
        try requests(in: .awaitingRotation, before: Timestamp(millisecondsSince1970: .max))
    }

    func removable(at now: Timestamp) throws -> [AccessRequestRecord] { try requests(in: .removable, before: now) }

    func open(of person: PersonIdentity, in account: AccountID) throws -> [AccessRequestRecord] {
        let prefix = AccessRequestRecord.key(isOpen: true, account, AccessRequestRecord.idPrefix(of: person.subject))
        return try store.rows(prefix).filter { $0.requester.isSame(as: person) }
    }

    func record(_ id: String, in account: AccountID) throws -> AccessRequestRecord? {
        try store.environment.read { txn in try record(id, in: account, txn) }
    }

    func record(_ id: String, in account: AccountID, _ txn: borrowing some Transaction & ~Copyable) throws
        -> AccessRequestRecord?
    {
        if let request = try store.get(AccessRequestRecord.key(isOpen: true, account, id), in: txn) { return request }
        return try store.get(AccessRequestRecord.key(isOpen: false, account, id), in: txn)
    }

    /// Returns nil for the table's other rows.
    func request(atRow key: [UInt8], in txn: borrowing ReadTransaction) throws -> AccessRequestRecord? {
        guard AccessRequestRecord.ownPrefixes.contains(where: key.starts) else { return nil }
        return try store.get(RowKey<AccessRequestRecord>(stored: key), in: txn)
    }

    /// Returns the limit that another open request of a person would exceed, if any.
    func openRequestLimitFailure(idPrefix: String, in account: AccountID, _ txn: borrowing some Transaction & ~Copyable)
        throws -> AccessRequestFailure?
    {
        let ownCount = try store.count(AccessRequestRecord.key(isOpen: true, account, idPrefix), in: txn)
        if ownCount >= Transition.openRequestsPerPersonMax { return .tooManyOfPerson }
        let count = try store.count(AccessRequestRecord.key(isOpen: true, account), in: txn)
        return count >= Transition.openRequestsPerAccountMax ? .tooManyOfAccount : nil
    }

    private func requests(in group: EndedRequests, before end: Timestamp) throws -> [AccessRequestRecord] {
        try store.withIndex(EndedRequests.self) { index, txn in
            try index.entries(of: group, before: end).compactMap {
                try store.get(RowKey<AccessRequestRecord>(stored: $0.key), in: txn)
            }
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
        guard let request = try store.accessRequests.request(atRow: key, in: txn), let endedAt = request.endedAt
        else { return [:] }
        return request.removableAt.map { [.removable: $0] } ?? [.awaitingRotation: endedAt]
    }
}
