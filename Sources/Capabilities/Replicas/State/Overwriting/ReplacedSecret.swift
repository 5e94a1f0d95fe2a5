package import ByteCodec
import Crypto
package import LMDB
package import Secrets
package import State

/// A secret that another region has overwritten or removed, kept for a recovery window. It is invisible to API calls.
/// Since ``FeatureLevel/v0_9``.
///
/// Its sealed row is in the table `regions`: `format | region | time | end | policy | record`; format 1 has no end.
/// Its versions and values stay in their own tables.
package struct ReplacedSecret: Equatable, Sendable {
    /// Matches the default recovery window of DeleteSecret.
    package static let recoveryWindowDays = 30
    /// The recovery window of a rule's replica that has no history of its own.
    static let standbyRecoveryWindowDays = 7

    package var record: SecretRecord
    package var policy: String?
    /// The region that overwrote or removed the secret.
    package var region: String
    package var replacedAt: Timestamp
    /// The stored end of the recovery window. Nil in format 1, which is written below ``FeatureLevel/v0_10``.
    var recoveryWindowEnd: Timestamp?

    /// The end of the recovery window. By default, an already scheduled deletion keeps its date.
    package var deletionDate: Timestamp {
        recoveryWindowEnd ?? record.deletion?.date ?? replacedAt.adding(days: Self.recoveryWindowDays)
    }
}

extension ReplacedSecret: RegionRow {
    /// The rows of format 1.
    static let unindexed = RowKey<Self>(stored: [16])
    /// The rows of format 2, each of which has a ``ReplacedSecretIndexEntry``.
    static let indexed = RowKey<Self>(stored: [21, 0])
    static let keyPrefixes = [unindexed, indexed]
    package static let ownPrefixes = keyPrefixes.map(\.bytes)

    /// The rows of each format sort by expiry.
    var key: RowKey<Self> {
        Self.makeKey {
            $0.write(raw: (recoveryWindowEnd == nil ? Self.unindexed : Self.indexed).bytes)
            $0.write(deletionDate)
            $0.write(record.number)
        }
    }

    /// Nil in format 1.
    var indexKey: RowKey<ReplacedSecretIndexEntry>? {
        guard recoveryWindowEnd != nil else { return nil }
        return ReplacedSecretIndexEntry.key(of: record.reference, in: record.account, number: record.number)
    }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let format = try reader.number(UInt8.self)
        guard format == 1 || format == 2 else { throw .unknownValue }
        let region = try reader.regionName()
        let time = try reader.timestamp()
        let recoveryWindowEnd = format == 2 ? try reader.timestamp() : nil
        let policy = try reader.optionalText(max: StateLimits.policyBytesMax)
        let record = try reader.rest()
        self.init(
            record: try SecretRecord(decoding: record.span.bytes), policy: policy, region: region, replacedAt: time,
            recoveryWindowEnd: recoveryWindowEnd)
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(recoveryWindowEnd == nil ? 1 : 2))
        bytes.write(region)
        bytes.write(replacedAt)
        if let recoveryWindowEnd { bytes.write(recoveryWindowEnd) }
        bytes.write(optional: policy)
        record.encode(to: &bytes)
    }
}

/// Finds a ``ReplacedSecret`` of format 2 by its ARN.
struct ReplacedSecretIndexEntry {
    var target: RowKey<ReplacedSecret>
}

extension ReplacedSecretIndexEntry: RegionRow {
    static let prefix: [UInt8] = [21, 1]

    /// Hashes the name, because keys are short and stored unencrypted. Without a number, selects all entries of the ARN.
    static func key(of secret: SecretReference, in account: AccountID, number: UInt64? = nil) -> RowKey<Self> {
        var name = account.encoded
        name.write(secret)
        return makeKey {
            $0.write(SHA256.hash(name.span.bytes))
            if let number { $0.write(number) }
        }
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) { target = RowKey(stored: try reader.rest()) }
    func write(to bytes: inout [UInt8]) { bytes.write(raw: target.bytes) }
}

extension ReplicaQueries {
    /// Returns all replaced secrets, ordered by deletion date.
    package func replacedSecrets() throws -> [ReplacedSecret] {
        try replacedSecrets(namePrefix: "", limit: .max).secrets
    }

    /// Returns the first `limit` replaced secrets whose names have the prefix, ordered by deletion date, and the number
    /// of further matches.
    package func replacedSecrets(namePrefix: String, limit: Int) throws -> (
        secrets: [ReplacedSecret], omittedCount: Int
    ) {
        try store.environment.read { txn in
            var secrets: [ReplacedSecret] = []
            var matchCount = 0
            for keyPrefix in ReplacedSecret.keyPrefixes {
                let countBefore = matchCount
                try store.scan(keyPrefix, in: txn) { _, secret in
                    guard secret.record.name.rawValue.utf8.starts(with: namePrefix.utf8) else { return .continue }
                    if matchCount - countBefore < limit { secrets.append(secret) }
                    matchCount += 1
                    return .continue
                }
            }
            secrets.sort { $0.deletionDate < $1.deletionDate }
            return (Array(secrets.prefix(limit)), max(0, matchCount - limit))
        }
    }

    /// Returns the replaced secrets with that ARN.
    ///
    /// - Parameter time: If set, only those whose recovery window has ended by then, and at most one of format 1.
    package func replacedSecrets(
        _ secret: SecretReference, of account: AccountID, expiredBy time: Timestamp? = nil,
        in txn: borrowing some Transaction & ~Copyable
    ) throws -> [ReplacedSecret] {
        var matches: [ReplacedSecret] = []
        try store.scan(ReplacedSecret.unindexed, in: txn) { _, replaced in
            if let time, replaced.deletionDate > time { return .stop }
            if replaced.record.account == account, replaced.record.reference == secret { matches.append(replaced) }
            return time == nil || matches.isEmpty ? .continue : .stop
        }
        for entry in try store.rows(ReplacedSecretIndexEntry.key(of: secret, in: account), in: txn) {
            // A salvage may have lost the row.
            guard let replaced = try store.get(entry.target, in: txn) else { continue }
            if time.map({ replaced.deletionDate <= $0 }) ?? true { matches.append(replaced) }
        }
        return matches
    }

    /// Returns the replaced secrets whose recovery window has ended.
    func expiredReplacedSecrets(
        after start: Timestamp?, by time: Timestamp, limit: Int, in txn: borrowing ReadTransaction
    )
        throws -> [SecretARN]
    {
        var expiredARNs: [SecretARN] = []
        for keyPrefix in ReplacedSecret.keyPrefixes {
            try store.scan(keyPrefix, in: txn) { _, secret in
                guard expiredARNs.count < limit, secret.deletionDate <= time else { return .stop }
                if start.map({ secret.deletionDate > $0 }) ?? true {
                    expiredARNs.append(store.secrets.arn(of: secret.record))
                }
                return .continue
            }
        }
        return expiredARNs
    }
}
