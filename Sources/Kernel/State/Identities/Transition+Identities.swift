import ByteCodec
package import LMDB

/// Applies permission changes, and checks that the authorization of a command is still valid.
extension Transition {
    /// Refuses a command whose authorization was based on state that has since changed.
    func checkAccess(in txn: borrowing WriteTransaction) throws {
        guard let permit = mutation.permit else { return }
        // Refuse a permit from before level `v0_5` once the state is at that level: it has no resource fingerprint, and
        // account revisions no longer cover resource changes.
        if mutation.level < .v0_5, try store.level(in: txn) >= .v0_5 { throw StoreFailure.accessChanged }
        for basis in permit.accountRevisions { try requireCurrent(basis, in: txn) }
        // If the resource no longer exists, the command itself reports that.
        guard let expectedFingerprint = permit.resourceFingerprint,
            let currentFingerprint = try mutation.command.value.resourceFingerprint(in: self, txn)
        else { return }
        guard currentFingerprint == expectedFingerprint else { throw StoreFailure.accessChanged }
    }

    package func requireCurrent(_ basis: AuthorizationRevision, in txn: borrowing WriteTransaction) throws {
        guard let revision = try store.accountRevision(of: basis.account, in: txn) else {
            throw StoreFailure.accountNotFound
        }
        guard revision == basis.revision else {
            let effects = mutation.command.value.effects(in: store.schema)
            store.journal.recordConflict(in: basis.account, isAccountChange: effects.changesAccount(at: mutation.level))
            throw StoreFailure.accessChanged
        }
    }

    mutating func changeIdentities(_ change: ChangeIdentities, in txn: inout WriteTransaction) throws -> Outcome {
        try requireCurrent(change.basis, in: txn)
        if change.rows.contains(where: { ChangeIdentities.isShared($0.key) }) {
            try notifyObservers(.accountWillChange, in: &txn)
        }
        try write(change.rows, in: &txn)
        return .done
    }

    package mutating func write(_ rows: [ChangeIdentities.Row], in txn: inout WriteTransaction) throws {
        for row in rows {
            let key = StateKeys.identity(account: mutation.account, row.key)
            store.journal.recordChange(AccountJournal.IdentityRow(key: row.key), of: mutation.account, at: index)
            if let content = row.content {
                try seal(tables.identities, key: key.span.bytes, plaintext: content.span.bytes, in: &txn)
            } else {
                try delete(tables.identities, key: key.span.bytes, in: &txn)
            }
        }
        if rows.contains(where: { ChangeIdentities.isShared($0.key) }) {
            try notifyObservers(.accountChanged, in: &txn)
        }
        try advanceAccountRevision(in: &txn)
    }

    /// Advances the revision of the mutation's account, or of `otherAccount`, so that decisions based on an earlier
    /// revision must be made again.
    package mutating func advanceAccountRevision(_ otherAccount: AccountID? = nil, in txn: inout WriteTransaction)
        throws
    {
        let account = otherAccount ?? mutation.account
        guard mutation.level >= .v0_4 else { return }
        let key = StateKeys.account(account)
        guard let record = try store.open(tables.accounts, key: key.span.bytes, in: txn) else { return }
        if let previous = try store.accountRevision(of: account, in: txn) {
            store.journal.recordRevision(index, after: previous, of: account)
        }
        try seal(tables.accounts, key: key.span.bytes, plaintext: record.span.bytes, in: &txn)
    }

    /// Called when a resource's policy or tags have changed. From release 0.5 on, writers send a fingerprint of them
    /// instead of relying on the account's revision; see ``Permit``.
    package mutating func resourcePolicyOrTagsChanged(in txn: inout WriteTransaction) throws {
        if mutation.level < .v0_5 { try advanceAccountRevision(in: &txn) }
    }
}
