package import ByteCodec
import LMDB
package import State

/// A shared account with changes that a region has not confirmed. Since ``FeatureLevel/v0_9``.
///
/// Used only to report the region's lag; digests determine what is sent. The row is in the table `regions`, keyed by
/// region and account.
package struct PendingAccount: Equatable, Sendable {
    private static let format: UInt8 = 1
    static var keyPrefix: ShortBytes { ShortBytes { $0.write(UInt8(17)) } }

    package var account: AccountID
    /// The log index of the latest change.
    var logIndex: UInt64
    /// The time of the oldest pending change.
    package var pendingSince: Timestamp

    package static func keyPrefix(of region: String) -> ShortBytes {
        var key = keyPrefix
        key.write(region)
        return key
    }

    static func key(of region: String, _ account: AccountID) -> ShortBytes {
        var key = keyPrefix(of: region)
        key.write(account)
        return key
    }

    func encode(to writer: inout some ByteWriter) {
        writer.write(Self.format)
        writer.write(self)
    }
}

extension PendingAccount {
    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.expect(Self.format)
            return try reader.pendingAccount()
        }
    }
}

extension ByteWriter {
    mutating func write(_ pending: PendingAccount) {
        write(pending.account)
        write(pending.logIndex)
        write(pending.pendingSince)
    }
}

extension ByteReader {
    mutating func pendingAccount() throws(DecodingFailure) -> PendingAccount {
        PendingAccount(account: try account(), logIndex: try number(), pendingSince: try timestamp())
    }
}

extension SharedAccountQueries {
    package func pending(for region: String) throws -> [PendingAccount] {
        try store.environment.read { txn in
            try store.replicas.regionRows(prefix: PendingAccount.keyPrefix(of: region), in: txn).map { _, row in
                try store.decode(store.tables.regions) { try PendingAccount(decoding: row.span.bytes) }
            }
        }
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
            guard var storedChange = try pendingAccount(confirmedChange.account, for: region, in: txn) else { continue }
            if storedChange.logIndex == confirmedChange.logIndex {
                try delete(
                    tables.regions, key: PendingAccount.key(of: region, confirmedChange.account).span.bytes, in: &txn)
            } else {
                // The account changed again after it was sent, so measure its lag from now.
                storedChange.pendingSince = mutation.at
                try save(storedChange, for: region, in: &txn)
            }
        }
        return .done
    }

    private mutating func markAccountPending(_ account: AccountID, for region: String, in txn: inout WriteTransaction)
        throws
    {
        let since = try pendingAccount(account, for: region, in: txn)?.pendingSince ?? mutation.at
        try save(PendingAccount(account: account, logIndex: index, pendingSince: since), for: region, in: &txn)
    }

    private func pendingAccount(_ account: AccountID, for region: String, in txn: borrowing WriteTransaction) throws
        -> PendingAccount?
    {
        guard let row = try store.open(tables.regions, key: PendingAccount.key(of: region, account).span.bytes, in: txn)
        else { return nil }
        return try store.decode(tables.regions) { try PendingAccount(decoding: row.span.bytes) }
    }

    private mutating func save(_ pending: PendingAccount, for region: String, in txn: inout WriteTransaction) throws {
        try seal(tables.regions, key: PendingAccount.key(of: region, pending.account).span.bytes, in: &txn) {
            pending.encode(to: &$0)
        }
    }
}
