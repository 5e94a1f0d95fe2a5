import ByteCodec
import Keyring
package import LMDB

extension StateStore {
    /// An account's identity rows, with the contents of those that changed after a revision.
    package struct IdentityRows: Sendable {
        /// The account's revision, which increases with every identity change.
        package var revision: UInt64
        /// The applied index of the state that was read; the rows reflect every entry up to it.
        package var appliedIndex: UInt64
        /// Rows that are new or were written again.
        package var changedRows: [(key: [UInt8], content: [UInt8])] = []
        /// The keys of all current rows. A row that is not listed has been deleted.
        package var keys: Set<[UInt8]> = []
    }

    /// - Parameter revision: Only rows written after it are returned with their content. Pass 0 for all rows.
    /// - Returns: Nil if there is no such account.
    package func identities(of account: AccountID, after revision: UInt64) throws -> IdentityRows? {
        try environment.read { txn in
            guard let latestRevision = try accountRevision(of: account, in: txn) else { return nil }
            var rows = IdentityRows(revision: latestRevision, appliedIndex: try position(in: txn).appliedIndex)
            guard latestRevision != revision else { return rows }
            let prefix = StateKeys.account(account)
            try tables.identities.raw.forEach(prefix: prefix.span.bytes, in: txn) { key, sealed in
                let rowKey = key.extracting(droppingFirst: prefix.count).withUnsafeBytes { [UInt8]($0) }
                rows.keys.insert(rowKey)
                if let writtenRevision = keyring.recordRevision(sealed), writtenRevision <= revision {
                    return .continue
                }
                rows.changedRows.append(
                    (rowKey, try keyring.openRecord(sealed, table: tables.identities.name, key: key)))
                return .continue
            }
            return rows
        }
    }

    /// The rows of an account that changed after a revision.
    package struct IdentityChanges: Sendable {
        package let revision: UInt64
        /// The applied index of the state that was read.
        package let appliedIndex: UInt64
        /// The rows' current contents, unordered. Some may be unchanged.
        package let rows: [ChangeIdentities.Row]
    }

    /// Reads only the changed rows, so the cost does not depend on the account's size.
    ///
    /// - Returns: Nil if ``AccountJournal`` does not cover the range, or there is no such account. In that case, get
    ///   all rows from ``identities(of:after:)``.
    package func identityChanges(of account: AccountID, after revision: UInt64) throws -> IdentityChanges? {
        try environment.read { txn -> IdentityChanges? in
            guard let latestRevision = try accountRevision(of: account, in: txn),
                let changedRows = journal.rows(
                    AccountJournal.IdentityRow.self, of: account, after: revision, through: latestRevision)
            else { return nil }
            var rows: [ChangeIdentities.Row] = []
            for rowKey in changedRows.map(\.key) {
                let key = StateKeys.identity(account: account, rowKey)
                rows.append(
                    ChangeIdentities.Row(
                        key: rowKey, content: try open(tables.identities, key: key.span.bytes, in: txn)))
            }
            return IdentityChanges(
                revision: latestRevision, appliedIndex: try position(in: txn).appliedIndex, rows: rows)
        }
    }

    /// Returns an access key of an account's root, with the applied index of the state that it was read from.
    package func currentAccessKey(_ id: String) throws -> (key: StoredAccessKey?, appliedIndex: UInt64) {
        try environment.read { txn in
            // LMDB rejects empty and oversized keys; the length check keeps a hostile ID from causing that error.
            let key = (1...StateLimits.accessKeyIDBytesMax).contains(id.utf8.count) ? try accessKey(id, in: txn) : nil
            return (key, try position(in: txn).appliedIndex)
        }
    }

    /// Returns the account's revision, which an ``AuthorizationRevision`` is compared with. The account's row is
    /// rewritten whenever anything in the account changes, so this is that row's revision.
    package func accountRevision(of account: AccountID, in txn: borrowing some Transaction & ~Copyable) throws
        -> UInt64?
    {
        guard let row = try tables.accounts.raw.get(StateKeys.account(account).span.bytes, in: txn) else { return nil }
        guard let revision = keyring.recordRevision(row) else {
            throw StoreError.corrupted(table: tables.accounts.name)
        }
        return revision
    }
}
