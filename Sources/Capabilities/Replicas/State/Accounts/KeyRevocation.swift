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

    private static let format: UInt8 = 1
    /// Maximum number in one request or command.
    package static let batchSizeMax = 1_000
    fileprivate static var keyPrefix: ShortBytes { ShortBytes { $0.write(UInt8(58)) } }

    package var account: AccountID
    package var keyID: String
    /// Random, to distinguish the revocations of one key in all regions and timelines.
    package var id: UInt64
    package var status: Status

    fileprivate static func keyPrefix(of keyID: String, in account: AccountID) -> ShortBytes {
        var key = keyPrefix
        key.write(account)
        key.write(keyID)
        return key
    }

    var key: ShortBytes {
        var key = Self.keyPrefix(of: keyID, in: account)
        key.write(id)
        return key
    }

    func encode(to writer: inout some ByteWriter) {
        writer.write(Self.format)
        writer.write(self)
    }

    fileprivate static func decode(_ row: [UInt8]) throws(DecodingFailure) -> KeyRevocation {
        try ByteReader.decode(row.span.bytes) { reader throws(DecodingFailure) in
            try reader.expect(format)
            return try reader.keyRevocation()
        }
    }
}

extension ByteWriter {
    package mutating func write(_ revocation: KeyRevocation) {
        write(revocation.account)
        write(revocation.keyID)
        write(revocation.id)
        write(revocation.status.rawValue)
    }
}

extension ByteReader {
    package mutating func keyRevocations() throws(DecodingFailure) -> [KeyRevocation] {
        try list(max: KeyRevocation.batchSizeMax) { reader throws(DecodingFailure) in try reader.keyRevocation() }
    }

    fileprivate mutating func keyRevocation() throws(DecodingFailure) -> KeyRevocation {
        let (account, keyID, id): (AccountID, String, UInt64) = (try account(), try accessKeyID(), try number())
        guard let status = KeyRevocation.Status(rawValue: try number()) else { throw .unknownValue }
        return KeyRevocation(account: account, keyID: keyID, id: id, status: status)
    }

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
        try store.replicas.regionRows(prefix: KeyRevocation.keyPrefix(of: keyID, in: account), in: txn).map { _, row in
            try store.decode(store.tables.regions) { try KeyRevocation.decode(row) }
        }.filter { $0.status != .lifted }
    }

    /// Whether merging the revocation would change the set.
    package func lacks(_ revocation: KeyRevocation, in txn: borrowing some Transaction & ~Copyable) throws -> Bool {
        guard let row = try store.open(store.tables.regions, key: revocation.key.span.bytes, in: txn) else {
            return true
        }
        let stored = try store.decode(store.tables.regions) { try KeyRevocation.decode(row) }
        return revocation.status == .lifted && stored.status != .lifted
    }

    /// Returns the revocations that were written after `revision`, or all if it is nil, and the revision to pass next.
    /// Reads one row if there are none.
    package func keyRevocations(after revision: UInt64?) throws -> (revocations: [KeyRevocation], revision: UInt64) {
        try store.environment.read { txn in
            var latestRevision: UInt64 = 0
            if let row = try store.tables.regions.raw.get(RecoveryRow.lastRevocation.key().span.bytes, in: txn) {
                latestRevision = store.keyring.recordRevision(row) ?? 0
            }
            guard latestRevision != revision else { return ([], latestRevision) }
            var revocations: [KeyRevocation] = []
            try store.tables.regions.raw.forEach(prefix: KeyRevocation.keyPrefix.span.bytes, in: txn) { key, sealed in
                if let revision, let written = store.keyring.recordRevision(sealed), written <= revision {
                    return .continue
                }
                let row = try store.keyring.openRecord(sealed, table: store.tables.regions.name, key: key)
                revocations.append(try store.decode(store.tables.regions) { try KeyRevocation.decode(row) })
                return .continue
            }
            return (revocations, latestRevision)
        }
    }
}
