import ByteCodec
import Keyring
import LMDB
package import Secrets
package import State

/// A secret that another region has overwritten or removed, kept for a recovery window. It is invisible to API calls.
/// Since ``FeatureLevel/v0_9``.
///
/// Its sealed row is in the table `regions`: `format | region | time | policy | record`. Its versions and values stay
/// in their own tables.
package struct ReplacedSecret: Equatable, Sendable {
    private static let format: UInt8 = 1
    /// Matches the default recovery window of DeleteSecret.
    static let recoveryWindowDays = 30
    /// The prefix is followed by the deletion date and the secret's number, so rows sort by expiry.
    static var keyPrefix: ShortBytes { ShortBytes { $0.write(UInt8(16)) } }

    package var record: SecretRecord
    var policy: String?
    /// The region that overwrote or removed the secret.
    package var region: String
    package var replacedAt: Timestamp

    /// The end of the recovery window. An already scheduled deletion keeps its date.
    package var deletionDate: Timestamp { record.deletion?.date ?? replacedAt.adding(days: Self.recoveryWindowDays) }

    var key: ShortBytes {
        var key = Self.keyPrefix
        key.write(deletionDate)
        key.write(record.number)
        return key
    }

    func encode(to writer: inout some ByteWriter) {
        writer.write(Self.format)
        writer.write(region)
        writer.write(replacedAt)
        writer.write(optional: policy) { $0.write($1) }
        record.encode(to: &writer)
    }
}

extension ReplacedSecret {
    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.expect(Self.format)
            let region = try reader.regionName()
            let time = try reader.timestamp()
            let policy = try reader.optionalText(max: StateLimits.policyBytesMax)
            let record = try reader.rest()
            return ReplacedSecret(
                record: try SecretRecord(decoding: record.span.bytes), policy: policy, region: region, replacedAt: time)
        }
    }
}

extension StateStore {
    /// Returns all replaced secrets, ordered by deletion date.
    package func replacedSecrets() throws -> [ReplacedSecret] {
        try environment.read { txn in
            var secrets: [ReplacedSecret] = []
            try forEachReplacedSecret(in: txn) { secret in
                secrets.append(secret)
                return .continue
            }
            return secrets
        }
    }

    /// Returns the replaced secrets whose recovery window has ended.
    func expiredReplacedSecrets(
        after start: Timestamp?, by time: Timestamp, limit: Int, in txn: borrowing ReadTransaction
    )
        throws -> [SecretARN]
    {
        var expiredARNs: [SecretARN] = []
        try forEachReplacedSecret(in: txn) { secret in
            guard expiredARNs.count < limit, secret.deletionDate <= time else { return .stop }
            if start.map({ secret.deletionDate > $0 }) ?? true { expiredARNs.append(arn(of: secret.record)) }
            return .continue
        }
        return expiredARNs
    }

    func forEachReplacedSecret(in txn: borrowing some Transaction & ~Copyable, _ body: (ReplacedSecret) -> Step) throws
    {
        let prefix = ReplacedSecret.keyPrefix
        try tables.regions.raw.forEach(prefix: prefix.span.bytes, in: txn) { key, sealed in
            let row = try keyring.openRecord(sealed, table: tables.regions.name, key: key)
            return body(try decode(tables.regions) { try ReplacedSecret(decoding: row.span.bytes) })
        }
    }
}
