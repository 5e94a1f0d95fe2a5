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
    package func reportedHome() throws -> AccountsHome? {
        try store.environment.read { txn in
            try recoveryRows(RecoveryRow.reportedHome.key(), in: txn) { reader throws(DecodingFailure) in
                try reader.accountsHome()
            }.first
        }
    }

    /// The accounts whose last change was too large to receive.
    package func oversized() throws -> [AccountID] {
        try store.environment.read { txn in
            try recoveryRows(RecoveryRow.oversizedAccount.key(), in: txn) { reader throws(DecodingFailure) in
                try reader.account()
            }
        }
    }

    // MARK: Within a transaction

    /// Whether this region has rejoined, but does not know yet which accounts its new home has. Always false for a home
    /// of an earlier release, which never reports that it has sent them all.
    package func isRejoining(in txn: borrowing some Transaction & ~Copyable) throws -> Bool {
        guard try hasRecoveryRow(RecoveryRow.rejoining.key(), in: txn), let home = try home(in: txn) else {
            return false
        }
        return try store.replicas.level(ofRegion: home.region, in: txn) ?? .v0_1 >= .v0_11
    }

    package func home(in txn: borrowing some Transaction & ~Copyable) throws -> AccountsHome? {
        guard let row = try store.open(store.tables.regions, key: StateKeys.accountsHome.span.bytes, in: txn) else {
            return nil
        }
        return try store.decode(store.tables.regions) { try AccountsHome(decoding: row.span.bytes) }
    }

    package func syncStates(in txn: borrowing some Transaction & ~Copyable) throws -> [(
        account: AccountID, syncState: AccountSyncState
    )] {
        try store.replicas.regionRows(prefix: StateKeys.accountSyncStates, in: txn).map { key, row in
            let number = StateKeys.number(
                decoding: key.span.bytes.extracting(droppingFirst: StateKeys.accountSyncStates.count))
            guard let account = number.flatMap({ AccountID(rawValue: $0) }) else {
                throw StoreError.corrupted(table: store.tables.regions.name)
            }
            return (account, try decodeAccountSyncState(row))
        }
    }

    func syncState(of account: AccountID, in txn: borrowing some Transaction & ~Copyable) throws
        -> AccountSyncState?
    {
        try store.open(store.tables.regions, key: StateKeys.accountSyncState(of: account).span.bytes, in: txn).map {
            try decodeAccountSyncState($0)
        }
    }

    private func decodeAccountSyncState(_ row: [UInt8]) throws -> AccountSyncState {
        guard row.count == 1, let syncState = AccountSyncState(rawValue: row[0]) else {
            throw StoreError.corrupted(table: store.tables.regions.name)
        }
        return syncState
    }
}
