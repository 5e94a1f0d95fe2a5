import ByteCodec
import LMDB
import Requests
package import State

/// A user's access key that was deleted or deactivated after this region had stopped sharing its accounts. Since
/// ``FeatureLevel/v0_11``.
///
/// It reaches no other region until the operator shares or replaces the account. The other region may have gone on
/// using the key on purpose, so even a deletion then spreads only as a deactivation, which the home can lift.
struct LocalRevocation {
    var account: AccountID
    var keyID: String

    var key: ShortBytes { RecoveryRow.localRevocation.key(account, name: keyID) }
}

extension SharedAccountQueries {
    package func locallyRevokedKeyIDs() throws -> [AccountID: [String]] {
        let revocations = try store.environment.read { try localRevocations(of: nil, in: $0) }
        return Dictionary(grouping: revocations, by: \.account).mapValues { $0.map(\.keyID) }
    }

    /// - Parameter account: Nil for all accounts.
    func localRevocations(of account: AccountID?, in txn: borrowing some Transaction & ~Copyable) throws
        -> [LocalRevocation]
    {
        try recoveryRows(RecoveryRow.localRevocation.key(account), in: txn) { reader throws(DecodingFailure) in
            LocalRevocation(account: try reader.account(), keyID: try reader.accessKeyID())
        }
    }
}

extension Transition {
    /// Does nothing in a region that has never stopped sharing its accounts.
    mutating func save(_ revocation: LocalRevocation, in txn: inout WriteTransaction) throws {
        guard try store.sharedAccounts.hasRecoveryRow(RecoveryRow.leftAccounts.key(), in: txn) else { return }
        try saveRecoveryRow(revocation.key, in: &txn) {
            $0.write(revocation.account)
            $0.write(revocation.keyID)
        }
    }

    /// Turns local revocations into ``KeyRevocation``s.
    ///
    /// - Parameter account: Nil for all accounts.
    mutating func shareLocalRevocations(of account: AccountID?, in txn: inout WriteTransaction) throws {
        for local in try store.sharedAccounts.localRevocations(of: account, in: txn) {
            let shared = KeyRevocation(
                account: local.account, keyID: local.keyID, id: mutation.id.low, status: .deactivated)
            try save(shared, in: &txn)
            try deleteRegionRows(local.key, in: &txn)
        }
    }
}
