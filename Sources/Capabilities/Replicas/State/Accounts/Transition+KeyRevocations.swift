import ByteCodec
import Keyring
import LMDB
import Requests
import State

/// Keeps the invariant that no access key is active while it has a ``KeyRevocation`` that is not lifted.
extension Transition {
    // MARK: Local changes

    /// Called before a caller's change of the identities is written.
    mutating func recordIdentityChange(in txn: inout WriteTransaction) throws {
        guard mutation.level >= .v0_11, case .changeIdentities(let change)? = mutation.command.value as? AccountCommand
        else { return }
        let isHome = try store.sharedAccounts.home(in: txn)?.region == store.scope.region
        try recordKeyChanges(in: change.rows, isShared: isHome, in: &txn)
        if isHome { try advanceAccountVersion(in: &txn) }
    }

    /// Called after an account has changed. What an operator does to root keys in a following region stays local.
    mutating func recordRootKeyChange(in txn: inout WriteTransaction) throws {
        guard mutation.level >= .v0_11, case .putAccessKey(let key)? = mutation.command.value as? AccountCommand,
            let home = try store.sharedAccounts.home(in: txn)
        else { return }
        let isHome = home.region == store.scope.region
        if key.isActive {
            if isHome { try put(SharedRootKey(), at: SharedRootKey.key(of: key.id, in: mutation.account), in: &txn) }
        } else if isHome || home.isTakenOver, !RegionFaultInjector.isPlanted(.revokedRootKeyNotSent) {
            try recordRevocation(.deactivated, of: key.id, in: &txn)
        }
    }

    /// Called at a rejoin, for root keys that were deactivated before the upgrade, or before this region was the home.
    mutating func recordInactiveRootKeys(in txn: inout WriteTransaction) throws {
        guard mutation.level >= .v0_11 else { return }
        for key in try store.accessKeys(in: txn)
        where try !key.isActive && !store.sharedAccounts.isAccessKeyRevoked(key.id, of: key.account, in: txn) {
            try save(
                KeyRevocation(account: key.account, keyID: key.id, id: mutation.id.low, status: .deactivated), in: &txn)
        }
    }

    /// Compares rows that are about to be written with the stored ones. All rows count together, since renaming a user
    /// moves its keys to another row.
    ///
    /// - Parameter isShared: If false, a revoked key becomes a ``LocalRevocation``.
    mutating func recordKeyChanges(in rows: [ChangeIdentities.Row], isShared: Bool, in txn: inout WriteTransaction)
        throws
    {
        var wasActive: [String: Bool] = [:]
        var isActive: [String: Bool] = [:]
        for var row in rows where row.key.first == UserKeyList.rowKind {
            for key in UserKeyList(row)?.keys ?? [] { isActive[key.id] = key.isActive }
            let storedKey = StateKeys.identity(account: mutation.account, row.key)
            row.content = try store.open(tables.identities, key: storedKey.span.bytes, in: txn)
            for key in UserKeyList(row)?.keys ?? [] { wasActive[key.id] = key.isActive }
        }
        for id in Set(wasActive.keys).union(isActive.keys).sorted() where wasActive[id] != isActive[id] {
            if isActive[id] != nil {
                for var revocation in try store.sharedAccounts.activeRevocations(of: id, in: mutation.account, txn) {
                    revocation.status = .lifted
                    try save(revocation, in: &txn)
                }
            }
            let localRevocation = LocalRevocation(account: mutation.account, keyID: id)
            if isActive[id] == true {
                try delete(localRevocation.key, in: &txn)
                if isShared, wasActive[id] == nil { try recordKeyCreation(id, in: &txn) }
            } else if isShared {
                try recordRevocation(isActive[id] == nil ? .deleted : .deactivated, of: id, in: &txn)
            } else {
                try save(localRevocation, in: &txn)
            }
        }
    }

    private mutating func recordRevocation(
        _ status: KeyRevocation.Status, of keyID: String, in txn: inout WriteTransaction
    ) throws {
        try save(KeyRevocation(account: mutation.account, keyID: keyID, id: mutation.id.low, status: status), in: &txn)
    }

    mutating func save(_ revocation: KeyRevocation, in txn: inout WriteTransaction) throws {
        try put(StoredRevocation(value: revocation), at: revocation.key, in: &txn)
        try put(LastRevocation(), in: &txn)
    }

    // MARK: Changes from other regions

    /// Merges revocations of the mutation's account, and revokes their keys. A lifted revocation activates nothing,
    /// since only the home may widen access.
    mutating func merge(_ revocations: [KeyRevocation], from region: String, in txn: inout WriteTransaction) throws {
        var keyIDs: Set<String> = []
        for revocation in revocations
        where try revocation.account == mutation.account && store.sharedAccounts.lacks(revocation, in: txn) {
            try save(revocation, in: &txn)
            if revocation.status != .lifted { keyIDs.insert(revocation.keyID) }
        }
        guard !keyIDs.isEmpty else { return }
        var revokedIDs: [String] = []
        for id in keyIDs.sorted() where try deactivateRootKey(id, in: &txn) { revokedIDs.append(id) }
        var changedRows: [ChangeIdentities.Row] = []
        for row in try userRows(withKeys: keyIDs, in: txn) {
            let changedRow = try applyingRevocations(to: row, in: txn)
            guard changedRow != row else { continue }
            changedRows.append(changedRow)
            revokedIDs += UserKeyList(row)?.keys.map(\.id).filter(keyIDs.contains) ?? []
        }
        if !changedRows.isEmpty { try write(changedRows, in: &txn) }
        for id in revokedIDs { auditRevocation(of: id, by: region) }
    }

    func applyingRevocations(to row: ChangeIdentities.Row, in txn: borrowing WriteTransaction) throws
        -> ChangeIdentities.Row
    {
        guard var list = UserKeyList(row) else { return row }
        for index in list.keys.indices.reversed() {
            let revocations = try store.sharedAccounts.activeRevocations(
                of: list.keys[index].id, in: mutation.account, txn)
            if revocations.contains(where: { $0.status == .deleted }) {
                list.keys.remove(at: index)
            } else if !revocations.isEmpty {
                list.keys[index].isActive = false
            }
        }
        return ChangeIdentities.Row(key: row.key, content: list.content)
    }

    /// Reads all users of the account, since no index leads from a key to its user. IAM's quota bounds their number.
    private func userRows(withKeys ids: Set<String>, in txn: borrowing WriteTransaction) throws
        -> [ChangeIdentities.Row]
    {
        var prefix = StateKeys.account(mutation.account)
        let accountByteCount = prefix.count
        prefix.write(UserKeyList.rowKind)
        var rows: [ChangeIdentities.Row] = []
        try tables.identities.raw.forEach(prefix: prefix.span.bytes, in: txn) { key, sealed in
            let row = ChangeIdentities.Row(
                key: key.extracting(droppingFirst: accountByteCount).array,
                content: try store.keyring.openRecord(sealed, table: tables.identities.name, key: key))
            if UserKeyList(row)?.keys.contains(where: { ids.contains($0.id) }) == true { rows.append(row) }
            return .continue
        }
        return rows
    }

    mutating func auditRevocation(of keyID: String, by region: String) {
        recordSystemEvent(
            ReplicasAuditAction.sharedAccessKeyRevoked,
            ["account": mutation.account.description, "access_key_id": keyID, "region": region])
    }
}
