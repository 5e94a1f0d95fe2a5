package import ByteCodec
internal import LMDB
internal import ParameterStore
internal import Secrets
package import State

/// The commands and tables that regions and replicas add to the replicated state. ``ReplicasSecretObserver`` connects them to
/// secrets.
package enum ReplicasState {
    private static let rows: [any StateRow.Type] = [
        RegionTokenRecord.self, RegionRecord.self, RegionLevel.self, RegionSuccession.self,
        DeliveryRow.self, ReplicationRow.self, AccountLink.self,
        ReplacedSecret.self, ReplacedSecretIndexEntry.self, ReplacedParameter.self,
        StandbyRecord.self, SwitchOver.self, IncomingSwitchOver.self, TakeoverCheck.self, StoredFacts.self,
        KeyReport.self,
        ComparisonRecord.self, StoredComparisonPage.self, DeliveryCheckpoint.self, ResumeHold.self, RecoveryMark.self,
        StoredHome.self, AccountSyncState.self, StoredPendingAccount.self, StoredRevocation.self, StagedIdentity.self,
        FailoverClients.self, StandInRecord.self,
    ]

    /// The rows that let revocations and deletions survive a takeover or a restore.
    static let recoveryRows: [any StateRow.Type] = [
        LastRevocation.self, SharedRootKey.self, CurrentAccountVersion.self, ReceivedAccountVersion.self,
        UnfinishedRejoin.self, ReportedHome.self, OversizedAccount.self, LastFetch.self, SharingStopped.self,
        KeyCreatedDuringHold.self, LocalRevocation.self, HeldResource.self, Tombstone.self,
    ]

    /// The arguments are the commands and rows that the module `Standby` defines for these tables.
    package static func description(adding commands: [any StateCommand.Type] = [], rows: [any StateRow.Type] = [])
        -> StateDescription
    {
        StateDescription(
            commands: [
                RegionCommand.self, AccountReplicaCommand.self, StandbyCommand.self, SuccessionCommand.self,
                StandInCommand.self,
            ] + commands,
            answers: [RegionAnswer.self],
            refusals: [RegionFailure.self, StandbyFailure.self, SwitchOverFailure.self],
            tables: [.regions, .replication, .deliveries], rows: Self.rows + recoveryRows + rows,
            observers: [PairedRegions()],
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
    /// Prefix of the row type, then its key -> a sealed ``RegionRow``.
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
                guard row.key.starts(with: StagedIdentity.prefix) else { return plaintext }
                let content = try StagedIdentity(decoding: plaintext.span.bytes).row.content
                let identityKey = Array(row.key.dropFirst(StagedIdentity.prefix.count))
                return StagedIdentity(row: try step.rewrap(identity: content, at: identityKey)).encoded
            }
            guard ReplacedSecret.ownPrefixes.contains(where: { row.key.starts(with: $0) }) else { return cost }
            return cost
                + (try transition.rewrapDataKeys(
                    of: try ReplacedSecret(decoding: plaintext.span.bytes).record, in: &txn))
        })
}

/// The keys of the table `deliveries`. Unlike a ``RowKey``, they do not allocate, since every replicated write needs one.
extension StateKeys {
    /// The key prefix of a region's deliveries.
    package static func deliveries(to region: String) -> ShortBytes { ShortBytes { $0.write(region) } }

    package static func delivery(to region: String, resource number: UInt64) -> ShortBytes {
        var key = deliveries(to: region)
        key.write(number)
        return key
    }
}
