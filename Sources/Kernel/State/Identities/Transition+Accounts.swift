import ByteCodec
package import LMDB

/// Accounts and access keys.
extension Transition {
    package mutating func createAccount(in txn: inout WriteTransaction) throws -> Outcome {
        let key = StateKeys.account(mutation.account)
        guard try !tables.accounts.raw.contains(key.span.bytes, in: txn) else { throw StoreFailure.accountAlreadyExists }
        try seal(tables.accounts, key: key.span.bytes, plaintext: AccountRecord(createdAt: mutation.at).encode().span.bytes, in: &txn)
        try notifyObservers(.accountChanged, in: &txn)
        return .done
    }

    package mutating func putAccessKey(_ command: PutAccessKey, in txn: inout WriteTransaction) throws -> Outcome {
        let account = StateKeys.account(mutation.account)
        guard try tables.accounts.raw.contains(account.span.bytes, in: txn) else { throw StoreFailure.accountNotFound }
        let old = try store.accessKey(command.id, in: txn)
        guard old == nil || old?.account == mutation.account else { throw StoreFailure.accessKeyInOtherAccount }
        let key = StoredAccessKey(
            id: command.id, account: mutation.account, wrappedSecret: command.wrappedSecret, isActive: command.isActive,
            createdAt: old?.createdAt ?? mutation.at)
        try seal(tables.accessKeys, key: StateKeys.accessKey(command.id).span.bytes, plaintext: key.encode().span.bytes, in: &txn)
        try notifyObservers(.accountChanged, in: &txn)
        try advanceAccountRevision(in: &txn)
        return .done
    }

    /// Deletes a root key of the mutation's account.
    package mutating func deleteAccessKey(_ key: StoredAccessKey, in txn: inout WriteTransaction) throws {
        try delete(tables.accessKeys, key: StateKeys.accessKey(key.id).span.bytes, in: &txn)
        try advanceAccountRevision(in: &txn)
    }
}
