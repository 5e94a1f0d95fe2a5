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
}

extension LocalRevocation: RegionRow {
    static let prefix: [UInt8] = [59, 13]
    private static let format: UInt8 = 1

    /// - Parameter account: Nil for all accounts.
    static func all(of account: AccountID?) -> RowKey<Self> { makeKey { if let account { $0.write(account) } } }

    var key: RowKey<Self> {
        Self.makeKey {
            $0.write(account)
            $0.write(keyID)
        }
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        self.init(account: try reader.account(), keyID: try reader.accessKeyID())
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(account)
        bytes.write(keyID)
    }
}

extension SharedAccountQueries {
    package func locallyRevokedKeyIDs() throws -> [AccountID: [String]] {
        let revocations = try store.rows(LocalRevocation.all)
        return Dictionary(grouping: revocations, by: \.account).mapValues { $0.map(\.keyID) }
    }
}

extension Transition {
    /// Does nothing in a region that has never stopped sharing its accounts.
    mutating func save(_ revocation: LocalRevocation, in txn: inout WriteTransaction) throws {
        guard try store.get(SharingStopped.key, in: txn) != nil else { return }
        try put(revocation, at: revocation.key, in: &txn)
    }

    /// Turns local revocations into ``KeyRevocation``s.
    ///
    /// - Parameter account: Nil for all accounts.
    mutating func shareLocalRevocations(of account: AccountID?, in txn: inout WriteTransaction) throws {
        for local in try store.rows(LocalRevocation.all(of: account), in: txn) {
            let shared = KeyRevocation(
                account: local.account, keyID: local.keyID, id: mutation.id.low, status: .deactivated)
            try save(shared, in: &txn)
            try delete(local.key, in: &txn)
        }
    }
}
