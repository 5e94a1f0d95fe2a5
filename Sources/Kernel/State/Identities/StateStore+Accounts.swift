internal import ByteCodec
internal import Keyring
package import LMDB

/// Queries for accounts and the access keys of their roots.
extension StateStore {
    /// Looks up an access key by its ID, in any account.
    package func accessKey(_ id: String) throws -> StoredAccessKey? {
        // LMDB rejects empty and oversized keys; the length check keeps a hostile ID from causing that error.
        guard (1...StateLimits.accessKeyIDBytesMax).contains(id.utf8.count) else { return nil }
        return try environment.read { txn in try accessKey(id, in: txn) }
    }

    /// The access keys of all roots.
    package func accessKeys() throws -> [StoredAccessKey] { try environment.read { txn in try accessKeys(in: txn) } }

    package func accessKeys(in txn: borrowing some Transaction & ~Copyable) throws -> [StoredAccessKey] {
        var keys: [StoredAccessKey] = []
        try tables.accessKeys.raw.forEach(in: txn) { key, sealed in
            let plaintext = try keyring.openRecord(sealed, table: tables.accessKeys.name, key: key)
            keys.append(try decode(tables.accessKeys) { try StoredAccessKey(decoding: plaintext.span.bytes) })
            return .continue
        }
        return keys
    }

    /// Returns all accounts in ascending order.
    package func accounts() throws -> [AccountID] {
        try environment.read { txn in
            var accounts: [AccountID] = []
            try tables.accounts.raw.forEach(in: txn) { key, _ in
                guard let account = StateKeys.number(decoding: key).flatMap({ AccountID(rawValue: $0) }) else {
                    throw StoreError.corrupted(table: tables.accounts.name)
                }
                accounts.append(account)
                return .continue
            }
            return accounts
        }
    }

    package func accessKey(_ id: String, in txn: borrowing some Transaction & ~Copyable) throws -> StoredAccessKey? {
        guard let plaintext = try open(tables.accessKeys, key: StateKeys.accessKey(id).span.bytes, in: txn) else {
            return nil
        }
        return try decode(tables.accessKeys) { try StoredAccessKey(decoding: plaintext.span.bytes) }
    }
}
