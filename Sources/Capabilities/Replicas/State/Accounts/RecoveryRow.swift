import ByteCodec
import LMDB
import State

/// The rows of the table `regions` that let revocations survive a takeover or a restore. Their keys are
/// `59 | raw value | name`, and their contents start with a format byte. Since ``FeatureLevel/v0_11``.
enum RecoveryRow: UInt8 {
    /// Empty, and rewritten with each ``KeyRevocation``, so that its revision shows whether there are new ones.
    case lastRevocation = 1
    /// By account and key ID, empty: the root key was created in a home, or received from one.
    case sharedRootKey = 2
    /// By account: the ``AccountVersion`` of its identities.
    case accountVersion = 3
    /// By account: the last ``AccountVersion`` that came from another region.
    case receivedAccountVersion = 4
    /// Empty: this region has rejoined, and its new home has not sent all accounts yet.
    case rejoining = 5
    /// The ``AccountsHome`` that this region's home has named in place of itself.
    case reportedHome = 6
    /// By account: the account, whose last change was too large to receive.
    case oversizedAccount = 7
    /// By region and hash of the resource: a ``HeldResource``.
    case heldResource = 8
    /// The ID of the fetch that the staged rows of a home belong to.
    case lastFetch = 10
    /// By period and hash of the resource: the ``PromotionRank`` under which it was removed.
    case tombstone = 11
    /// Empty: this region has once stopped sharing its accounts.
    case leftAccounts = 12
    /// By account and key ID: a ``LocalRevocation``.
    case localRevocation = 13
    /// By account and key ID: the timeline on which a user's key was created while a region had a ``ResumeHold``.
    case createdKey = 14

    fileprivate static let format: UInt8 = 1

    /// Returns a row's key, or a prefix if later parts are omitted.
    func key(_ account: AccountID? = nil, name: String? = nil) -> ShortBytes {
        ShortBytes {
            $0.write(UInt8(59))
            $0.write(rawValue)
            if let account { $0.write(account) }
            if let name { $0.write(name) }
        }
    }
}

extension SharedAccountQueries {
    func hasRecoveryRow(_ key: ShortBytes, in txn: borrowing some Transaction & ~Copyable) throws -> Bool {
        try store.open(store.tables.regions, key: key.span.bytes, in: txn) != nil
    }

    func recoveryRows<Value>(
        _ prefix: ShortBytes, in txn: borrowing some Transaction & ~Copyable,
        _ read: (inout ByteReader) throws(DecodingFailure) -> Value
    ) throws -> [Value] {
        try store.replicas.regionRows(prefix: prefix, in: txn).map { _, row in
            try store.decode(store.tables.regions) {
                try ByteReader.decode(row.span.bytes) { reader throws(DecodingFailure) in
                    try reader.expect(RecoveryRow.format)
                    return try read(&reader)
                }
            }
        }
    }
}

extension Transition {
    mutating func saveRecoveryRow(
        _ key: ShortBytes, in txn: inout WriteTransaction, _ encode: (inout [UInt8]) -> Void = { _ in }
    ) throws {
        try seal(tables.regions, key: key.span.bytes, in: &txn) {
            $0.write(RecoveryRow.format)
            encode(&$0)
        }
    }
}
