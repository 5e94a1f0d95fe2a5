import ByteCodec
package import LMDB
package import State

extension SharedAccountQueries {
    /// Whether the root key was created in a home or received from one. Any other belongs to this region's operator.
    package func isRootKeyShared(_ id: String, of account: AccountID, in txn: borrowing some Transaction & ~Copyable)
        throws -> Bool
    {
        try store.get(SharedRootKey.key(of: id, in: account), in: txn) != nil
    }

    /// Whether the root key works here only because a home once had it.
    package func followsHome(_ key: StoredAccessKey, in txn: borrowing some Transaction & ~Copyable) throws -> Bool {
        try key.isActive && isRootKeyShared(key.id, of: key.account, in: txn)
            && syncState(of: key.account, in: txn) == .follows && home(in: txn)?.isTakenOver == false
    }
}

/// Applies another region's changes to the root keys of the mutation's account.
extension Transition {
    /// Only adds or deactivates a root key. Keys held by this region's operator keep working, and a deactivated key is
    /// never reactivated.
    mutating func receive(rootKey: PutAccessKey, in txn: inout WriteTransaction) throws {
        var key = rootKey
        guard try store.accessKey(key.id, in: txn) == nil else {
            if !key.isActive { _ = try deactivateRootKey(key.id, in: &txn) }
            return
        }
        if mutation.level >= .v0_11 {
            if try store.sharedAccounts.isAccessKeyRevoked(key.id, of: mutation.account, in: txn) {
                key.isActive = false
            }
            try put(SharedRootKey(), at: SharedRootKey.key(of: key.id, in: mutation.account), in: &txn)
        }
        _ = try putAccessKey(key, in: &txn)
    }

    /// - Returns: Whether the account had such an active key.
    mutating func deactivateRootKey(_ id: String, in txn: inout WriteTransaction) throws -> Bool {
        guard let key = try store.accessKey(id, in: txn), key.account == mutation.account, key.isActive else {
            return false
        }
        _ = try putAccessKey(PutAccessKey(id: id, wrappedSecret: key.wrappedSecret, isActive: false), in: &txn)
        return true
    }

    /// Removes a key that the home lacks, and so could never revoke. Unlike a deactivation, this is not permanent: a
    /// later home that has the key sends it again.
    mutating func removeRootKey(_ id: String, lackedBy home: String, in txn: inout WriteTransaction) throws {
        guard let key = try store.accessKey(id, in: txn), key.account == mutation.account,
            try store.sharedAccounts.followsHome(key, in: txn)
        else { return }
        try deleteAccessKey(key, in: &txn)
        try delete(SharedRootKey.key(of: id, in: key.account), in: &txn)
        auditRevocation(of: id, by: home)
    }
}
