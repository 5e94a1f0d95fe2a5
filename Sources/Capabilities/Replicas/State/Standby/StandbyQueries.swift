internal import ByteCodec
package import LMDB
package import State

extension StateStore {
    package var standby: StandbyQueries { StandbyQueries(store: self) }
}

/// Queries about standby rules.
package struct StandbyQueries: Sendable {
    package let store: StateStore

    package func records(_ direction: StandbyRecord.Direction) throws -> [StandbyRecord] {
        try store.environment.read { txn in try records(direction, in: txn) }
    }

    package func records(_ direction: StandbyRecord.Direction, in txn: borrowing some Transaction & ~Copyable)
        throws
        -> [StandbyRecord]
    {
        try store.rows(StandbyRecord.all(direction), in: txn)
    }

    /// Returns a record without rules if none is stored.
    package func record(
        _ direction: StandbyRecord.Direction, of region: String, in txn: borrowing some Transaction & ~Copyable
    ) throws -> StandbyRecord {
        try records(direction, in: txn).first { $0.region == region } ?? StandbyRecord(region: region)
    }

    /// Whether a takeover leaves the secret's rotation dormant, instead of turning it off.
    func keepsRotation(
        of secret: ReplicatedResource, as follower: SecretReplication, in txn: borrowing some Transaction & ~Copyable
    ) throws -> Bool {
        guard let region = follower.primaryRegion else { return false }
        if follower.isRuleReplica || follower.isDemoted(to: region) { return true }
        if try record(.incoming, of: region, in: txn).covers(secret) { return true }
        return try record(.outgoing, of: region, in: txn).covers(secret)
    }

    /// The regions to which a rule replicates the resource.
    func regions(covering resource: ReplicatedResource, in txn: borrowing some Transaction & ~Copyable) throws
        -> [String]
    {
        try records(.outgoing, in: txn).filter { $0.covers(resource) }.map(\.region)
    }

    /// Whether this region's operator has agreed to have the same accounts as `region`.
    package func sharesAccounts(with region: String, in txn: borrowing some Transaction & ~Copyable) throws -> Bool {
        guard let home = try store.sharedAccounts.home(in: txn), !home.isTakenOver else { return false }
        return home.region == region || home.sharedWithRegions.contains(region)
    }

    /// Whether the account is one that this region has in common with `region`, and not just one with the same number.
    package func isAccount(
        _ account: AccountID, sharedWith region: String, in txn: borrowing some Transaction & ~Copyable
    )
        throws -> Bool
    {
        guard try sharesAccounts(with: region, in: txn) else { return false }
        if try store.sharedAccounts.home(in: txn)?.region == store.scope.region { return true }
        return try store.sharedAccounts.syncState(of: account, in: txn) == .follows
    }

    /// Whether a rule must not send a new replica, because the account is not shared with the replica's region. Existing
    /// replicas keep following their primaries.
    package func isAccountUnshared(
        _ account: AccountID, for replica: SecretReplication.Replica, in txn: borrowing some Transaction & ~Copyable
    ) throws -> Bool {
        guard replica.isRuleReplica, replica.deliveredUpToValueNumber == nil, replica.conflictPolicy != .takeOver else {
            return false
        }
        return try !isAccount(account, sharedWith: replica.region, in: txn)
    }

    /// The rules of `region` that this region reverses when it takes over.
    func adoptableRules(of region: String, in txn: borrowing some Transaction & ~Copyable) throws -> [StandbyRule] {
        try sharesAccounts(with: region, in: txn) ? record(.incoming, of: region, in: txn).rules : []
    }
}
