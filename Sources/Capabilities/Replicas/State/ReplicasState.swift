internal import ByteCodec
internal import Crypto
internal import LMDB
internal import Secrets
package import State

/// What regions and replicas add to the replicated state. ``ReplicasFollower`` ties it to secrets.
package enum ReplicasState {
    package static let description = StateDescription(
        commands: [RegionCommand.self, AccountReplicaCommand.self], answers: [RegionAnswer.self], refusals: [RegionFailure.self],
        tables: [.regions, .replication, .deliveries], observers: [PairedRegions()], salvage: { try $0.salvageReplicas() })
}

extension StateTables {
    var regions: StateTable { self[.regions] }
    var replication: StateTable { self[.replication] }
    var deliveries: StateTable { self[.deliveries] }
}

extension TableDescription {
    /// A byte for the sort of row, then its name -> sealed ``RegionRecord``, ``RegionTokenRecord``, ``AccountLink``, ``ReplacedSecret`` and others.
    static let regions = TableDescription("regions", place: 14, sweep: .regionRows, verify: nil)
    /// Secret number -> sealed ``SecretReplication``.
    static let replication = TableDescription("replication", place: 15, sweep: .sealed(.replication), verify: nil)
    /// Region, secret number -> ``DeliveryRow``.
    static let deliveries = TableDescription("deliveries", place: 16, sweep: nil, verify: nil)
}

extension SweptTable {
    /// First, as staged rows move from here to `identities`.
    static let regions = SweptTable(rawValue: 0)
    static let replication = SweptTable(rawValue: 14)
}

extension SweepRule {
    /// Staged identities hold the secrets of access keys, and a replaced secret takes the data keys of its values along.
    fileprivate static let regionRows = SweepRule(
        .regions,
        rewrap: { row, transition, txn in
            let (plaintext, effort) = try transition.reseal(row, in: &txn) { plaintext, step in
                guard row.key.starts(with: StateKeys.stagedRows.array) else { return plaintext }
                let staged = try ByteReader.decode(plaintext.span.bytes) { reader throws(DecodingFailure) in try reader.identityRow() }
                var renewed: [UInt8] = []
                renewed.write(try step.renew(identity: staged.content, at: Array(row.key.dropFirst(StateKeys.stagedRows.count))))
                return renewed
            }
            guard row.key.starts(with: ReplacedSecret.keys.array) else { return effort }
            return effort + (try transition.renewDataKeys(of: try ReplacedSecret(decoding: plaintext.span.bytes).record, in: &txn))
        })
}

/// The keys of the tables `regions` and `deliveries`.
extension StateKeys {
    /// Apart from tokens, which begin with another byte.
    static func region(_ name: String) -> ShortBytes {
        ShortBytes {
            $0.write(UInt8(1))
            $0.write(raw: name.utf8.span.bytes)
        }
    }

    /// What the keys of tokens begin with.
    static let regionTokens = ShortBytes { $0.write(UInt8(2)) }

    /// Under a hash, as keys lie on the disk in clear.
    static func regionToken(_ token: Digest) -> ShortBytes {
        var key = regionTokens
        key.write(SHA256.hash(token.bytes.span.bytes))
        return key
    }

    /// What the keys of a region's deliveries begin with.
    static func deliveries(to region: String) -> ShortBytes { ShortBytes { $0.write(region) } }

    static func delivery(to region: String, secret number: UInt64) -> ShortBytes {
        var key = deliveries(to: region)
        key.write(number)
        return key
    }
}
