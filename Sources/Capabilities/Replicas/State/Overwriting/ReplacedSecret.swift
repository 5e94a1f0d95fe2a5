import ByteCodec
import Keyring
import LMDB
package import Secrets
package import State

/// A secret that another region has overwritten or removed, during its recovery window. No API call finds it. From ``FeatureLevel/v0_9`` on.
///
/// Its row is in the table `regions`: `format | region | time | policy | record`, sealed. Its versions and values stay in their tables.
package struct ReplacedSecret: Equatable, Sendable {
    private static let format: UInt8 = 1
    /// As DeleteSecret's, unless its caller names another.
    static let windowDays = 30
    /// Then comes the end of the window, so the first to go stands first, and the secret's number.
    static var keys: ShortBytes { ShortBytes { $0.write(UInt8(16)) } }

    package var record: SecretRecord
    var policy: String?
    /// The region that did it, and when.
    package var region: String
    package var replacedAt: Timestamp

    /// The end of its window. A deletion that was scheduled is not put off.
    package var deletionDate: Timestamp { record.deletion?.date ?? replacedAt.adding(days: Self.windowDays) }

    var key: ShortBytes {
        var key = Self.keys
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
            let (region, time, policy) = (try reader.regionName(), try reader.timestamp(), try reader.optionalText(max: Limits.policyBytesMax))
            let record = try reader.rest()
            return ReplacedSecret(record: try SecretRecord(decoding: record.span.bytes), policy: policy, region: region, replacedAt: time)
        }
    }
}

extension StateStore {
    /// By the end of their windows.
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

    /// Those whose window has passed.
    func dueReplacedSecrets(after start: Timestamp?, by time: Timestamp, limit: Int, in txn: borrowing ReadTransaction) throws -> [SecretARN] {
        var due: [SecretARN] = []
        try forEachReplacedSecret(in: txn) { secret in
            guard due.count < limit, secret.deletionDate <= time else { return .stop }
            if start.map({ secret.deletionDate > $0 }) ?? true { due.append(arn(of: secret.record)) }
            return .continue
        }
        return due
    }

    func forEachReplacedSecret(in txn: borrowing some Transaction & ~Copyable, _ body: (ReplacedSecret) -> Step) throws {
        let prefix = ReplacedSecret.keys
        try tables.regions.raw.forEach(prefix: prefix.span.bytes, in: txn) { key, sealed in
            let row = try keyring.openRecord(sealed, table: tables.regions.name, key: key)
            return body(try decode(tables.regions) { try ReplacedSecret(decoding: row.span.bytes) })
        }
    }
}
