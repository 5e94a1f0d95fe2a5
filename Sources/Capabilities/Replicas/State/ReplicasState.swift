package import ByteCodec
internal import Crypto
internal import LMDB
internal import ParameterStore
internal import Secrets
package import State

/// The commands and tables that regions and replicas add to the replicated state. ``ReplicasSecretObserver`` connects them to
/// secrets.
package enum ReplicasState {
    /// - Parameter commands: Further command families that write these tables, which the module `Standby` defines.
    package static func description(adding commands: [any StateCommand.Type] = []) -> StateDescription {
        StateDescription(
            commands: [RegionCommand.self, AccountReplicaCommand.self, StandbyCommand.self, SuccessionCommand.self]
                + commands,
            answers: [RegionAnswer.self],
            refusals: [RegionFailure.self, StandbyFailure.self, SwitchOverFailure.self],
            tables: [.regions, .replication, .deliveries], observers: [PairedRegions()],
            salvage: { try $0.salvageReplicas() },
            listOverdueDeletions: { store, time, limit in
                try store.replicas.expiredReplacedParameters(by: time, limit: limit).map {
                    OverdueDeletion(.parameter, arn: $0.parameter.id.arn(in: store.scope))
                }
            })
    }
}

extension StateTables {
    package var regions: StateTable { self[.regions] }
    package var replication: StateTable { self[.replication] }
    package var deliveries: StateTable { self[.deliveries] }
}

extension TableDescription {
    /// Row type byte, then the row's name -> sealed ``RegionRecord``, ``RegionTokenRecord``, ``AccountLink``,
    /// ``ReplacedSecret`` and others.
    ///
    /// The type bytes 1 to 6, 16 to 27 and 50 to 63 are taken, and are never reused.
    static let regions = TableDescription("regions", snapshotOrder: 14, sweep: .regionRows, verify: nil)
    /// Resource number -> sealed ``SecretReplication``.
    package static let replication = TableDescription(
        "replication", snapshotOrder: 15, sweep: .sealed(.replication), verify: nil)
    /// Region, resource number -> ``DeliveryRow``.
    static let deliveries = TableDescription("deliveries", snapshotOrder: 16, sweep: nil, verify: nil)
}

extension SweptTable {
    /// A key rotation rewraps this table first, because staged rows move from it to `identities`.
    static let regions = SweptTable(rawValue: 0)
    static let replication = SweptTable(rawValue: 14)
}

extension SweepRule {
    /// Besides resealing each row, rewraps the access key secrets in staged identities and the data keys of replaced
    /// secrets.
    fileprivate static let regionRows = SweepRule(
        .regions,
        rewrap: { row, transition, txn in
            let (plaintext, cost) = try transition.reseal(row, in: &txn) { plaintext, step in
                guard row.key.starts(with: StateKeys.stagedRows.array) else { return plaintext }
                let stagedRow = try ByteReader.decode(plaintext.span.bytes) { reader throws(DecodingFailure) in
                    try reader.identityRow()
                }
                var rewrappedRow: [UInt8] = []
                rewrappedRow.write(
                    try step.rewrap(
                        identity: stagedRow.content, at: Array(row.key.dropFirst(StateKeys.stagedRows.count))))
                return rewrappedRow
            }
            guard ReplacedSecret.keyPrefixes.contains(where: { row.key.starts(with: $0.array) }) else { return cost }
            return cost
                + (try transition.rewrapDataKeys(
                    of: try ReplacedSecret(decoding: plaintext.span.bytes).record, in: &txn))
        })
}

/// The keys of the tables `regions` and `deliveries`.
extension StateKeys {
    /// The prefix byte separates regions from tokens.
    static func region(_ name: String) -> ShortBytes {
        ShortBytes {
            $0.write(UInt8(1))
            $0.write(raw: name.utf8.span.bytes)
        }
    }

    /// The key prefix of pairing tokens.
    static let regionTokens = ShortBytes { $0.write(UInt8(2)) }

    /// Hashes the token, because LMDB keys are stored unencrypted.
    static func regionToken(_ token: Digest) -> ShortBytes {
        var key = regionTokens
        key.write(SHA256.hash(token.bytes.span.bytes))
        return key
    }

    /// The key prefix of a region's deliveries.
    package static func deliveries(to region: String) -> ShortBytes { ShortBytes { $0.write(region) } }

    package static func delivery(to region: String, resource number: UInt64) -> ShortBytes {
        var key = deliveries(to: region)
        key.write(number)
        return key
    }
}
