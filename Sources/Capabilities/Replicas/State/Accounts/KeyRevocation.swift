package import ByteCodec
import Keyring
package import LMDB
package import State

/// One deactivation or deletion of a shared access key. Since ``FeatureLevel/v0_11``.
///
/// The revocations form an observed-remove set, which all regions that share the accounts merge. A reactivation lifts
/// only the revocations that its region knows, so a revocation wins over every change that was made without it. Rows
/// are never deleted, since a backup of any age may bring the key back.
package struct KeyRevocation: Equatable, Sendable {
    package enum Status: UInt8, Sendable {
        case deactivated = 1
        case deleted = 2
        /// The only status that replaces another.
        case lifted = 3
    }

    /// Maximum number in one request or command.
    package static let batchSizeMax = 1_000

    package var account: AccountID
    package var keyID: String
    /// Random, to distinguish the revocations of one key in all regions and timelines.
    package var id: UInt64
    package var status: Status

    var key: RowKey<StoredRevocation> {
        RowKey(stored: StoredRevocation.all(of: keyID, in: account).bytes + id.encoded)
    }
}

extension KeyRevocation: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            account: try reader.account(), keyID: try reader.accessKeyID(), id: try reader.number(),
            status: try reader.enumCase())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(account)
        bytes.write(keyID)
        bytes.write(id)
        bytes.write(status.rawValue)
    }
}

/// A ``KeyRevocation`` that this region has made or merged.
struct StoredRevocation: WrapperRow {
    static let prefix: [UInt8] = [58]

    var value: KeyRevocation

    static func all(of keyID: String, in account: AccountID) -> RowKey<Self> {
        makeKey {
            $0.write(account)
            $0.write(keyID)
        }
    }
}

extension ByteReader {
    package mutating func accessKeyID() throws(DecodingFailure) -> String {
        let id = try text(max: 128)
        guard !id.isEmpty else { throw .malformedText }
        return id
    }
}

extension SharedAccountQueries {
    /// Whether the key stays deleted or inactive here, whatever a home sends.
    package func isAccessKeyRevoked(_ id: String, of account: AccountID, in txn: borrowing some Transaction & ~Copyable)
        throws -> Bool
    {
        try !activeRevocations(of: id, in: account, txn).isEmpty
    }

    func activeRevocations(of keyID: String, in account: AccountID, _ txn: borrowing some Transaction & ~Copyable)
        throws -> [KeyRevocation]
    {
        try store.rows(StoredRevocation.all(of: keyID, in: account), in: txn)
            .map(\.value).filter { $0.status != .lifted }
    }

    /// Whether merging the revocation would change the set.
    package func lacks(_ revocation: KeyRevocation, in txn: borrowing some Transaction & ~Copyable) throws -> Bool {
        guard let stored = try store.get(revocation.key, in: txn)?.value else { return true }
        return revocation.status == .lifted && stored.status != .lifted
    }

    /// Returns the revocations that were written after `revision`, or all if it is nil, and the revision to pass next.
    /// Reads one row if there are none.
    package func keyRevocations(after revision: UInt64?) throws -> (revocations: [KeyRevocation], revision: UInt64) {
        try store.environment.read { txn in
            let (markerKey, prefix) = (LastRevocation.key.bytes, StoredRevocation.prefix)
            var latestRevision: UInt64 = 0
            if let row = try store.tables.regions.raw.get(markerKey.span.bytes, in: txn) {
                latestRevision = store.keyring.recordRevision(row) ?? 0
            }
            guard latestRevision != revision else { return ([], latestRevision) }
            var revocations: [KeyRevocation] = []
            try store.tables.regions.raw.forEach(prefix: prefix.span.bytes, in: txn) { key, sealed in
                if let revision, let written = store.keyring.recordRevision(sealed), written <= revision {
                    return .continue
                }
                revocations.append(try store.decode(StoredRevocation.self, stored: sealed, at: key).value)
                return .continue
            }
            return (revocations, latestRevision)
        }
    }
}
