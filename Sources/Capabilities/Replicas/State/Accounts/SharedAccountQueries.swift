import ByteCodec
package import LMDB
package import State

extension StateStore {
    package var sharedAccounts: SharedAccountQueries { SharedAccountQueries(store: self) }
}

/// Reads how accounts are shared between regions.
package struct SharedAccountQueries: Sendable {
    package let store: StateStore

    /// Returns nil if this region does not share accounts.
    package func home() throws -> AccountsHome? { try store.environment.read { txn in try home(in: txn) } }

    /// The accounts that the home region also has, ordered by account ID.
    package func syncStates() throws -> [(account: AccountID, syncState: AccountSyncState)] {
        try store.environment.read { txn in try syncStates(in: txn) }
    }

    /// The home that this region's home follows itself; nil if it is the home, as it should be.
    package func reportedHome() throws -> AccountsHome? { try store.get(ReportedHome.key)?.value }

    /// The accounts whose last change was too large to receive.
    package func oversized() throws -> [AccountID] { try store.rows(OversizedAccount.all).map(\.value) }

    // MARK: Within a transaction

    /// Whether this region has rejoined, but does not know yet which accounts its new home has. Always false for a home
    /// of an earlier release, which never reports that it has sent them all.
    package func isRejoining(in txn: borrowing some Transaction & ~Copyable) throws -> Bool {
        guard try store.get(UnfinishedRejoin.key, in: txn) != nil, let home = try home(in: txn) else {
            return false
        }
        return try store.replicas.level(ofRegion: home.region, in: txn) ?? .v0_1 >= .v0_11
    }

    /// Whether the home has forgotten its takeover, and this region has the accounts as it sent them after that.
    func hasAccountsOfLaterHome(in txn: borrowing some Transaction & ~Copyable) throws -> Bool {
        guard let reportedHome = try store.get(ReportedHome.key, in: txn)?.value else { return false }
        return try home(in: txn)?.outranks(reportedHome) == true && !isRejoining(in: txn)
    }

    package func home(in txn: borrowing some Transaction & ~Copyable) throws -> AccountsHome? {
        try store.get(StoredHome.key, in: txn)?.home
    }

    package func syncStates(in txn: borrowing some Transaction & ~Copyable) throws -> [(
        account: AccountID, syncState: AccountSyncState
    )] {
        var states: [(account: AccountID, syncState: AccountSyncState)] = []
        try store.scan(AccountSyncState.all, in: txn) { key, syncState in
            let suffix = Array(key.suffix)
            let account = try store.decode(store.tables.regions) { try AccountID(decoding: suffix.span.bytes) }
            states.append((account, syncState))
            return .continue
        }
        return states
    }

    func syncState(of account: AccountID, in txn: borrowing some Transaction & ~Copyable) throws
        -> AccountSyncState?
    {
        try store.get(AccountSyncState.key(of: account), in: txn)
    }
}
