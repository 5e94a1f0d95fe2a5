import ByteCodec
import Crypto
import Keyring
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

    /// The key prefix of format 1. Like ``indexedKeyPrefix``, it is followed by the deletion date and the secret's
    /// number, so rows sort by expiry.
    static var unindexedKeyPrefix: ShortBytes { ShortBytes { $0.write(UInt8(16)) } }
    /// The key prefix of format 2. Each such row has an index row, whose sealed value is the row's key.
    static var indexedKeyPrefix: ShortBytes { prefix(section: 0) }
    static var keyPrefixes: [ShortBytes] { [unindexedKeyPrefix, indexedKeyPrefix] }

    /// The key prefix of the index rows of one ARN, which the secret's number follows. Hashes the name, because keys
    /// are short and stored unencrypted.
    static func indexKeyPrefix(of secret: SecretReference, in account: AccountID) -> ShortBytes {
        var bytes: [UInt8] = []
        bytes.write(account)
        bytes.write(secret)
        var key = prefix(section: 1)
        key.write(SHA256.hash(bytes.span.bytes))
        return key
    }

    private static func prefix(section: UInt8) -> ShortBytes {
        ShortBytes {
            $0.write(UInt8(21))
            $0.write(section)
        }
    }

    package var record: SecretRecord
    var policy: String?
    /// The region that overwrote or removed the secret.
    package var region: String
    package var replacedAt: Timestamp
    /// The stored end of the recovery window. Nil in format 1, which is written below ``FeatureLevel/v0_10``.
    var recoveryWindowEnd: Timestamp?

    /// The end of the recovery window. By default, an already scheduled deletion keeps its date.
    package var deletionDate: Timestamp {
        recoveryWindowEnd ?? record.deletion?.date ?? replacedAt.adding(days: Self.recoveryWindowDays)
    }

    var key: ShortBytes {
        var key = recoveryWindowEnd == nil ? Self.unindexedKeyPrefix : Self.indexedKeyPrefix
        key.write(deletionDate)
        key.write(record.number)
        return key
    }

    /// Nil in format 1.
    var indexKey: ShortBytes? {
        guard recoveryWindowEnd != nil else { return nil }
        var key = Self.indexKeyPrefix(of: record.reference, in: record.account)
        key.write(record.number)
        return key
    }

    func encode(to writer: inout some ByteWriter) {
        writer.write(UInt8(recoveryWindowEnd == nil ? 1 : 2))
        writer.write(region)
        writer.write(replacedAt)
        if let recoveryWindowEnd { writer.write(recoveryWindowEnd) }
        writer.write(optional: policy) { $0.write($1) }
        record.encode(to: &writer)
    }
}

extension ReplacedSecret {
    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            let format = try reader.number(UInt8.self)
            guard format == 1 || format == 2 else { throw .unknownValue }
            let region = try reader.regionName()
            let time = try reader.timestamp()
            let recoveryWindowEnd = format == 2 ? try reader.timestamp() : nil
            let policy = try reader.optionalText(max: StateLimits.policyBytesMax)
            let record = try reader.rest()
            return ReplacedSecret(
                record: try SecretRecord(decoding: record.span.bytes), policy: policy, region: region, replacedAt: time,
                recoveryWindowEnd: recoveryWindowEnd)
        }
    }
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
                try forEachReplacedSecret(keyPrefix: keyPrefix, in: txn) { secret in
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
        try forEachReplacedSecret(keyPrefix: ReplacedSecret.unindexedKeyPrefix, in: txn) { replaced in
            if let time, replaced.deletionDate > time { return .stop }
            if replaced.record.account == account, replaced.record.reference == secret { matches.append(replaced) }
            return time == nil || matches.isEmpty ? .continue : .stop
        }
        for (_, key) in try regionRows(prefix: ReplacedSecret.indexKeyPrefix(of: secret, in: account), in: txn) {
            // A salvage may have lost the row.
            guard let row = try store.open(store.tables.regions, key: key.span.bytes, in: txn) else { continue }
            let replaced = try store.decode(store.tables.regions) { try ReplacedSecret(decoding: row.span.bytes) }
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
            try forEachReplacedSecret(keyPrefix: keyPrefix, in: txn) { secret in
                guard expiredARNs.count < limit, secret.deletionDate <= time else { return .stop }
                if start.map({ secret.deletionDate > $0 }) ?? true {
                    expiredARNs.append(store.secrets.arn(of: secret.record))
                }
                return .continue
            }
        }
        return expiredARNs
    }

    private func forEachReplacedSecret(
        keyPrefix: ShortBytes, in txn: borrowing some Transaction & ~Copyable, _ body: (ReplacedSecret) -> Step
    ) throws {
        try store.tables.regions.raw.forEach(prefix: keyPrefix.span.bytes, in: txn) { key, sealed in
            let row = try store.keyring.openRecord(sealed, table: store.tables.regions.name, key: key)
            return body(try store.decode(store.tables.regions) { try ReplacedSecret(decoding: row.span.bytes) })
        }
    }
}
