internal import ByteCodec
package import LMDB
internal import Secrets
package import State

/// Indexes the replicated secrets that need an operator's attention. Entries have no meaningful timestamp.
package enum ReplicationGroup: RowGroup {
    /// The region has taken over the secret, and the local secret has not rejoined yet.
    case takenOver(by: String, ReplicatedResource.Kind)
    /// A former primary has rejoined the region, and still has its old contents.
    case rejoining(String)
    /// A switch-over has demoted the primary, and the region has not delivered it since.
    case demoted(to: String, epoch: UInt32)
    /// The region had the primary, and has not rejoined this region yet.
    case awaitingRejoin(by: String)
    /// A replica in another region has failed for any other reason.
    case failed(AccountID)
    /// A replica that a rule has created in the region has failed.
    case failedRuleReplica(in: String, DeliveryResult)
    /// A standby has its own resource with the same name. These rows are also in ``failedRuleReplica(in:_:)``.
    case nameConflict(AccountID)
    /// A replica whose primary no longer exists.
    case orphaned(AccountID)

    package static var table: TableDescription { .replication }

    package static func groups(
        ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction
    )
        throws -> [Self: Timestamp]
    {
        let row = try store.decode(ReplicationRow.self, stored: value, at: key.span.bytes)
        var groups: [Self] = row.replication.successor.map { [.takenOver(by: $0.region, row.resource.kind)] } ?? []
        if case .replica(let origin) = row.replication, origin.isOrphaned {
            groups.append(.orphaned(row.resource.account))
        }
        if case .replica(let origin) = row.replication, origin.isDemoted {
            groups.append(.demoted(to: origin.region, epoch: origin.promotionEpoch))
        }
        if row.replication.hasJustRejoined, let origin = row.replication.origin, !origin.isOrphaned {
            groups.append(.rejoining(origin.region))
        }
        for replica in row.replication.replicas {
            guard case .failed(let result) = replica.status else { continue }
            if result == .superseded {
                groups.append(.awaitingRejoin(by: replica.region))
            } else {
                groups.append(
                    replica.isRuleReplica
                        ? .failedRuleReplica(in: replica.region, result) : .failed(row.resource.account))
                if replica.isRuleReplica, result == .nameTaken { groups.append(.nameConflict(row.resource.account)) }
            }
        }
        return groups.reduce(into: [:]) { $0[$1] = Timestamp(millisecondsSince1970: 0) }
    }
}

/// Indexes the pending deliveries, ordered by the time they became pending.
package enum DeliveryGroup: RowGroup {
    case pendingDelivery(for: String)
    /// The last copy to a cross-account replica failed. Grouped by the primary's account.
    case failedCopy(AccountID)

    package static var table: TableDescription { .deliveries }

    package static func groups(
        ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction
    )
        throws -> [Self: Timestamp]
    {
        let row = try store.decode(store.tables.deliveries) { try DeliveryRow(decoding: value) }
        let region = try ByteReader.decode(key.span.bytes) { reader throws(DecodingFailure) in
            defer { reader.skipRest() }
            return try reader.regionName()
        }
        guard let since = row.changedSince else { return [:] }
        guard region == AccountLink.queueName, try store.replicas.failedAssociation(of: row, in: txn) != nil else {
            return [.pendingDelivery(for: region): since]
        }
        return [.pendingDelivery(for: region): since, .failedCopy(row.resource.account): since]
    }
}

extension ReplicaQueries {
    /// Returns the cross-account association of a pending delivery if its last copy failed; otherwise nil.
    package func failedAssociation(of row: DeliveryRow, in txn: borrowing ReadTransaction) throws -> AccountLink
        .Association?
    {
        guard let key = row.resource.secret?.key, let record = try store.secrets.record(key, in: txn),
            case .primary(let association)? = try store.accountReplicas.accountLink(of: record, in: txn)
        else { return nil }
        return association.result == .done ? nil : association
    }

    /// The number of a rule's replicas in the region that have failed.
    package func failedStandbyReplicaCount(in region: String) throws -> Int {
        try store.withIndex(ReplicationGroup.self) { index, _ in
            var count = 0
            for case (.failedRuleReplica(region, _), let entries) in index.entries { count += entries.count }
            return count
        }
    }

    /// The regions that have taken over from this one and that it has not rejoined yet, each with the number of resources
    /// taken over.
    package func takenOverCountByRegion() throws -> [String: [ReplicatedResource.Kind: Int]] {
        var counts = try store.withIndex(ReplicationGroup.self) { index, _ in
            index.entries.reduce(into: [String: [ReplicatedResource.Kind: Int]]()) { counts, group in
                if case .takenOver(let region, let kind) = group.key {
                    counts[region, default: [:]][kind] = group.value.count
                }
            }
        }
        counts.merge(try heldResourceCounts()) { $0.merging($1, uniquingKeysWith: +) }
        // Lists a region that took over the accounts even if it took over no secrets.
        if let home = try store.sharedAccounts.home(), home.isTakenOver {
            counts[home.region] = counts[home.region] ?? [:]
        }
        return counts
    }
}
