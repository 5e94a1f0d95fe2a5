package import ByteCodec
package import LMDB
package import State

/// A shared account with changes that a region has not confirmed. Since ``FeatureLevel/v0_9``.
///
/// Used only to report the region's lag; digests determine what is sent.
package struct PendingAccount: Equatable, Sendable {
    package var account: AccountID
    /// The log index of the latest change.
    var logIndex: UInt64
    /// The time of the oldest pending change.
    package var pendingSince: Timestamp
}

extension PendingAccount: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(account: try reader.account(), logIndex: try reader.number(), pendingSince: try reader.timestamp())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(account)
        bytes.write(logIndex)
        bytes.write(pendingSince)
    }
}

/// A region's ``PendingAccount``.
struct StoredPendingAccount: WrapperRow {
    static let prefix: [UInt8] = [17]

    var value: PendingAccount

    static func all(of region: String) -> RowKey<Self> { makeKey { $0.write(region) } }

    static func key(of region: String, _ account: AccountID) -> RowKey<Self> {
        makeKey {
            $0.write(region)
            $0.write(account)
        }
    }
}

extension SharedAccountQueries {
    package func pending(for region: String) throws -> [PendingAccount] {
        try store.environment.read { try pending(for: region, in: $0) }
    }

    package func pending(for region: String, in txn: borrowing some Transaction & ~Copyable) throws -> [PendingAccount]
    {
        try store.rows(StoredPendingAccount.all(of: region), in: txn).map(\.value)
    }
}

extension Transition {
    /// Marks the mutation's account as pending for every region that it is shared with. Called when the account is
    /// created, or its identities or root keys change.
    mutating func markSharedAccountPending(in txn: inout WriteTransaction) throws {
        guard mutation.level >= .v0_9, let home = try store.sharedAccounts.home(in: txn),
            home.region == store.scope.region
        else { return }
        for region in home.sharedWithRegions { try markAccountPending(mutation.account, for: region, in: &txn) }
    }

    /// Marks every account as pending for regions that start to receive the accounts from this one.
    mutating func markAllAccountsPending(for regions: [String], in txn: inout WriteTransaction) throws {
        guard mutation.level >= .v0_9 else { return }
        let accounts = try allAccounts(in: txn)
        for region in regions { for account in accounts { try markAccountPending(account, for: region, in: &txn) } }
    }

    func allAccounts(in txn: borrowing WriteTransaction) throws -> [AccountID] {
        var accounts: [AccountID] = []
        try tables.accounts.raw.forEach(in: txn) { key, _ in
            if let account = StateKeys.number(decoding: key).flatMap({ AccountID(rawValue: $0) }) {
                accounts.append(account)
            }
            return .continue
        }
        return accounts
    }

    /// Clears the pending changes that `region` has confirmed.
    mutating func settle(_ accounts: [PendingAccount], region: String, in txn: inout WriteTransaction) throws -> Outcome
    {
        for confirmedChange in accounts {
            let key = StoredPendingAccount.key(of: region, confirmedChange.account)
            guard var storedChange = try store.get(key, in: txn)?.value else { continue }
            if storedChange.logIndex == confirmedChange.logIndex {
                try delete(key, in: &txn)
            } else {
                // The account changed again after it was sent, so measure its lag from now.
                storedChange.pendingSince = mutation.at
                try put(StoredPendingAccount(value: storedChange), at: key, in: &txn)
            }
        }
        try recordDelivery(to: region, in: &txn)
        return .done
    }

    private mutating func markAccountPending(_ account: AccountID, for region: String, in txn: inout WriteTransaction)
        throws
    {
        let key = StoredPendingAccount.key(of: region, account)
        let since = try store.get(key, in: txn)?.value.pendingSince ?? mutation.at
        let pending = PendingAccount(account: account, logIndex: index, pendingSince: since)
        try put(StoredPendingAccount(value: pending), at: key, in: &txn)
    }
}
