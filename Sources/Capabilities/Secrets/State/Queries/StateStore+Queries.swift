import ByteCodec
import Keyring
package import LMDB
package import State

/// Queries: synchronous, on any thread, each on one snapshot of the last commit. Ask ``Applier/isVisible(_:)`` first.
///
/// All throw `LMDBError`, `KeyringError` or ``StoreError`` when the state cannot be read.
extension SecretQueries {
    /// The record of a secret, scheduled for deletion or not; nil if there is none of that name and suffix.
    ///
    /// - Parameter withDeprecated: Whether versions without labels are wanted, too; each costs a look-up.
    package func record(at address: SecretAddress, withDeprecated: Bool = false) throws -> SecretRecord? {
        try store.environment.read { txn in
            guard var record = try record(at: address, in: txn) else { return nil }
            if withDeprecated { try loadVersions(into: &record, in: txn) }
            for follower in observers { try follower.attachVisibleState(&record, isListed: false, in: store, txn) }
            return record
        }
    }

    /// Name and ARN suffix of a secret; otherwise as ``record(at:)``, which takes longer.
    package func reference(at address: SecretAddress) throws -> SecretReference? { try head(at: address)?.reference }

    /// The record without description, type, tags and versions.
    package func head(at address: SecretAddress) throws -> SecretRecord? {
        try store.environment.read { txn in
            guard let row = try store.open(store.tables.secrets, key: StateKeys.secret(address.key).span.bytes, in: txn) else { return nil }
            let head = try store.decode(store.tables.secrets) { try SecretRecord(decodingHead: row.span.bytes) }
            guard head.key == address.key, address.suffix == nil || address.suffix == head.suffix else { return nil }
            return head
        }
    }

    private func record(at address: SecretAddress, in txn: borrowing ReadTransaction) throws -> SecretRecord? {
        guard let record = try record(address.key, in: txn) else { return nil }
        return address.suffix == nil || address.suffix == record.suffix ? record : nil
    }

    /// The full ARN of a record.
    package func arn(of record: SecretRecord) -> SecretARN { store.scope.arn(account: record.account, record.reference) }

    /// A resource policy and the secret it is on; nil if there is no such secret.
    package func policy(at address: SecretAddress) throws -> StoredPolicy? {
        try store.environment.read { txn in
            guard let record = try record(at: address, in: txn) else { return nil }
            let text = try store.open(store.tables.policies, key: StateKeys.number(record.number).span.bytes, in: txn)
            return StoredPolicy(
                arn: arn(of: record), isScheduledForDeletion: record.deletion != nil,
                policy: text.map { String(decoding: $0, as: UTF8.self) })
        }
    }

    /// Secrets whose deletion date has come, the most overdue first.
    ///
    /// - Parameter start: Leaves out those with a date up to this one.
    package func dueDeletions(after start: Timestamp? = nil, by time: Timestamp, limit: Int) throws -> [SecretARN] {
        try store.environment.read { txn in
            var due: [SecretARN] = []
            try store.tables.deletions.raw.forEach(in: txn) { key, row in
                guard due.count < limit, let date = StateKeys.number(decoding: key.extracting(first: 8)) else { return .stop }
                guard date <= UInt64(time.millisecondsSince1970) else { return .stop }
                if let start, date <= UInt64(start.millisecondsSince1970) { return .continue }
                guard let record = try record(row: row.withUnsafeBytes { [UInt8]($0) }, in: txn) else {
                    throw StoreError.corrupted(table: store.tables.deletions.name)
                }
                due.append(arn(of: record))
                return .continue
            }
            for follower in observers { due += try follower.dueDeletions(after: start, by: time, limit: limit - due.count, in: store, txn) }
            return due
        }
    }

    /// Of all accounts, with those that are scheduled for deletion.
    package func count() throws -> Int { try store.environment.read { txn in try store.tables.secrets.raw.count(in: txn) } }

    // MARK: Within a transaction

    package func record(_ key: SecretKey, in txn: borrowing some Transaction & ~Copyable) throws -> SecretRecord? {
        var opened: [UInt8] = []
        return try record(key, in: txn, opening: &opened)
    }

    /// The same. What is opened takes the place of what `opened` has.
    package func record(_ key: SecretKey, in txn: borrowing some Transaction & ~Copyable, opening opened: inout [UInt8]) throws -> SecretRecord? {
        let row = StateKeys.secret(key)
        guard let sealed = try store.tables.secrets.raw.get(row.span.bytes, in: txn) else { return nil }
        try store.keyring.openRecord(sealed, table: store.tables.secrets.name, key: row.span.bytes, into: &opened)
        let record = try store.decode(store.tables.secrets) { try SecretRecord(decoding: opened.span.bytes, expecting: key.name) }
        // The row of a name above 480 bytes is found by a hash.
        guard record.key == key else { throw StoreError.corrupted(table: store.tables.secrets.name) }
        return record
    }

    /// The record in a row of the table of secrets.
    package func record(row: [UInt8], in txn: borrowing some Transaction & ~Copyable) throws -> SecretRecord? {
        guard let plaintext = try store.open(store.tables.secrets, key: row.span.bytes, in: txn) else { return nil }
        return try store.decode(store.tables.secrets) { try SecretRecord(decoding: plaintext.span.bytes) }
    }
}

/// A resource policy as it is stored.
package struct StoredPolicy: Equatable, Sendable {
    package var arn: SecretARN
    package var isScheduledForDeletion: Bool
    /// The text as it was put; nil if there is none.
    package var policy: String?
}
