internal import ByteCodec
package import LMDB
internal import Rotation
internal import Secrets
internal import State

/// Applies standby rules. To enroll a resource is to give it the replicas that the rules require.
extension Transition {
    /// The number of resources that one ``StandbyCommand/backfill(region:)`` visits.
    private static let backfillBatchSize = 256

    mutating func execute(_ command: StandbyCommand, in txn: inout WriteTransaction) throws {
        switch command {
        case .addRules(let region, let rules): try addStandbyRules(rules, for: region, in: &txn)
        case .removeRules(let region, let rules):
            _ = try requireRegion(region, in: txn)
            var record = try store.standby.record(.outgoing, of: region, in: txn)
            guard !record.rules.isEmpty, rules.allSatisfy(record.rules.contains) else {
                throw StandbyFailure.ruleNotFound.asFailure
            }
            record.rules.removeAll { rules.isEmpty || rules.contains($0) }
            record.handedOverRules.removeAll(where: rules.contains)
            if record.rules.isEmpty, try store.standby.hasTakenPlace(of: region, in: txn) {
                try setStandIn(.ended, of: region, in: &txn)
            }
            try save(record, .outgoing, in: &txn)
        case .backfill(let region): try backfill(region, in: &txn)
        case .storeIncomingRules(let region, let session, let rules):
            try requireCurrentSession(session: session, of: region, in: txn)
            try save(StandbyRecord(region: region, rules: rules), .incoming, in: &txn)
            try verifyUnlistedReplicas(of: region, in: &txn)
        case .retry(let region, let numbers):
            for number in numbers {
                guard let row = try replicationRow(number, in: txn),
                    let replica = row.replication.replicas.first(where: { $0.region == region })
                else { continue }
                try retryIfFailed(replica, of: row.resource, in: &txn)
            }
        case .rejoin(let region, let keepsHistory, let numbers):
            _ = try requireRegion(region, in: txn)
            try rejoin(region, resourceNumbers: numbers, keepingHistory: keepsHistory, in: &txn)
        }
    }

    // MARK: Rules

    private mutating func addStandbyRules(_ rules: [StandbyRule], for region: String, in txn: inout WriteTransaction)
        throws
    {
        _ = try requireRegion(region, in: txn)
        guard try store.replicas.level(ofRegion: region, in: txn) ?? .v0_1 >= .v0_10 else {
            throw StandbyFailure.regionNeedsUpgrade.asFailure
        }
        guard try store.standby.sharesAccounts(with: region, in: txn) else {
            throw StandbyFailure.accountsNotShared.asFailure
        }
        try checkNotFenced(in: txn) { $0 == region }
        for case let account? in rules.map(\.account) where try store.accountRevision(of: account, in: txn) == nil {
            throw StoreFailure.accountNotFound
        }
        var record = try outgoingRecord(of: region, adding: rules, in: txn)
        record.backfill = StandbyRecord.Backfill()
        record.hasSkippedBackfill = false
        record.handedOverRules.removeAll(where: rules.contains)
        guard record.rules.count <= StandbyRule.countMax else { throw StandbyFailure.tooManyRules.asFailure }
        try save(record, .outgoing, in: &txn)
    }

    /// Reverses the rules of a region that this one takes over from, so that it becomes the standby when it returns.
    /// Starts no backfill, since only this region's operator may export the resources that it already had.
    package mutating func adoptStandbyRules(of region: String, in txn: inout WriteTransaction) throws {
        let rules = try store.standby.adoptableRules(of: region, in: txn)
        let existingRecord = try store.standby.record(.outgoing, of: region, in: txn)
        var record = try outgoingRecord(of: region, adding: rules, in: txn)
        record.handedOverRules = []
        guard record != existingRecord else { return }
        if record.rules != existingRecord.rules { record.hasSkippedBackfill = true }
        // A promotion must not fail, so rules beyond the limit are dropped.
        record.rules = Array(record.rules.prefix(StandbyRule.countMax))
        try save(record, .outgoing, in: &txn)
    }

    /// Records which of this region's rules `region` adopts by taking over.
    package mutating func handOverStandbyRules(
        to region: String, where isAdopted: (StandbyRule) -> Bool, in txn: inout WriteTransaction
    ) throws {
        var record = try store.standby.record(.outgoing, of: region, in: txn)
        guard !record.rules.isEmpty else { return }
        if try store.replicas.region(region, in: txn)?.lastPromotion == nil,
            try [nil, .removed].contains(store.standby.standInKind(of: region, in: txn))
        {
            try setStandIn(.firstPrimary, of: region, in: &txn)
        }
        record.handedOverRules = record.rules.filter { record.handedOverRules.contains($0) || isAdopted($0) }
        try save(record, .outgoing, in: &txn)
    }

    /// Removes the handed-over rules that `region` no longer has. Only a switch-over does this: before a promotion,
    /// that region may have been lost or restored without announcing the rules that it had adopted.
    package mutating func removeStandbyRules(removedBy region: String, in txn: inout WriteTransaction) throws {
        var record = try store.standby.record(.outgoing, of: region, in: txn)
        let currentRules = try store.standby.record(.incoming, of: region, in: txn).rules
        let removedRules = record.handedOverRules.filter { !currentRules.contains($0) }
        guard !removedRules.isEmpty else { return }
        record.rules.removeAll(where: removedRules.contains)
        record.handedOverRules.removeAll(where: removedRules.contains)
        try save(record, .outgoing, in: &txn)
    }

    mutating func removeStandbyRows(of region: String, in txn: inout WriteTransaction) throws {
        for author in StoredFacts.Author.allCases { try delete(StoredFacts.key(author, of: region), in: &txn) }
        for direction in [StandbyRecord.Direction.outgoing, .incoming] {
            try save(StandbyRecord(region: region), direction, in: &txn)
            try delete(KeyReport.key(direction, of: region), in: &txn)
        }
        try removeRotationRows(of: region, in: &txn)
        try removeComparisons(with: region, in: &txn)
    }

    private func outgoingRecord(of region: String, adding rules: [StandbyRule], in txn: borrowing WriteTransaction)
        throws -> StandbyRecord
    {
        var record = try store.standby.record(.outgoing, of: region, in: txn)
        for rule in rules where !record.rules.contains(rule) { record.rules.append(rule) }
        return record
    }

    /// Deletes the row if the record has no rules.
    mutating func save(
        _ record: StandbyRecord, _ direction: StandbyRecord.Direction, in txn: inout WriteTransaction
    ) throws {
        let key = StandbyRecord.key(direction, of: record.region)
        guard !record.rules.isEmpty else { return try delete(key, in: &txn) }
        try put(record, at: key, in: &txn)
        store.servingCache.invalidate(at: index)
    }

    // MARK: Resources

    /// Whether the secret is a rule's replica, or a requested replica that a rule of its primary's region covers.
    func isCoveredByStandbyRule(
        _ record: SecretRecord, _ replication: SecretReplication?, in txn: borrowing WriteTransaction
    )
        throws -> Bool
    {
        guard mutation.level >= .v0_10, case .replica(let origin)? = replication else { return false }
        return try origin.isRuleReplica
            || store.standby.record(.incoming, of: origin.region, in: txn).covers(record.localResource.id)
    }

    /// Enrolls a resource that has just been created or restored, or has lost a replica.
    mutating func enroll(_ resource: LocalResource, in txn: inout WriteTransaction) throws {
        guard mutation.level >= .v0_10 else { return }
        for region in try store.standby.regions(covering: resource.id, in: txn) {
            try enroll(resource, for: region, in: &txn)
        }
    }

    /// Deletes the replication row of a removed resource, and queues the removal of its remaining replicas.
    /// These include requested ones if a resource that was scheduled for deletion has been promoted.
    mutating func removeReplication(of resource: LocalResource, in txn: inout WriteTransaction) throws {
        let replication = try store.replicas.replication(of: resource.number, in: txn)
        for replica in replication?.replicas ?? [] where mutation.level >= .v0_10 {
            if RegionFaultInjector.isPlanted(.deletionNotQueued) { continue }
            // The removal replaces an undelivered takeover, and so must carry its claim.
            let needsClaim =
                try replica.conflictPolicy == .takeOver
                && (replica.isRuleReplica || store.replicas.level(ofRegion: replica.region, in: txn) ?? .v0_1 >= .v0_10)
            // A restore can make any replica's region a former primary again, which a plain removal would release.
            let mayBeFormerPrimary =
                try replication?.promotionEpoch != 0 && replica.isEstablished && replica.status != .failed(.nameTaken)
                && min(mutation.level, store.replicas.level(ofRegion: replica.region, in: txn) ?? .v0_1) >= .v0_11
            let claim = TakeoverClaim(
                requestIndex: replica.requestIndex, promotionEpoch: replication?.promotionEpoch ?? 0)
            try enqueueDelivery(
                replica.region, needsClaim || mayBeFormerPrimary ? .primaryDeleted(claim) : .removed, of: resource,
                in: &txn)
        }
        try delete(ReplicationRow.key(of: resource.number), in: &txn)
    }

    private mutating func backfill(_ region: String, in txn: inout WriteTransaction) throws {
        var record = try store.standby.record(.outgoing, of: region, in: txn)
        guard var position = record.backfill else { return }
        let adapters = ReplicasState.adapters.drop { $0.kind != position.kind }
        let batch =
            try adapters.first?.resources(after: position.lastKey, limit: Self.backfillBatchSize, in: self, txn) ?? []
        for (_, resource) in batch where record.covers(resource.id) { try enroll(resource, for: region, in: &txn) }
        position.visitedCount += UInt64(batch.count)
        position.lastKey = batch.last?.key
        record.backfill =
            batch.count == Self.backfillBatchSize
            ? position
            : adapters.dropFirst().first.map {
                StandbyRecord.Backfill(kind: $0.kind, visitedCount: position.visitedCount)
            }
        try save(record, .outgoing, in: &txn)
    }

    /// Adds a rule's replica, or retries a failed one. Does nothing if the primary is in another region.
    mutating func enroll(_ resource: LocalResource, for region: String, in txn: inout WriteTransaction) throws {
        let replication = try store.replicas.replication(of: resource.number, in: txn) ?? .primary([], former: nil)
        guard case .primary(var replicas, let formerPrimary) = replication else { return }
        if let replica = replicas.first(where: { $0.region == region }) {
            return try retryIfFailed(replica, of: resource, in: &txn)
        }
        // A former primary must first learn that its replica is independent. Settling that notice enrolls the resource.
        if case .detached? = try store.replicas.deliveryRow(to: region, resource.number, in: txn)?.kind { return }
        guard replicas.count < StateLimits.replicasPerSecretMax else { return }
        replicas.append(
            SecretReplication.Replica(
                region: region, conflictPolicy: .none, requestIndex: index, status: .inProgress, isRuleReplica: true))
        // Notifies all replicas, since each stores the list of the other replicas.
        try enqueueDeliveries(replicas, of: resource, in: &txn)
        try save(.primary(replicas, former: formerPrimary), of: resource, in: &txn)
    }

    private mutating func retryIfFailed(
        _ replica: SecretReplication.Replica, of resource: LocalResource, in txn: inout WriteTransaction
    ) throws {
        guard replica.isRuleReplica, case .failed = replica.status else { return }
        try enqueueDelivery(replica, of: resource, in: &txn)
    }

    mutating func removeRotationRows(of region: String, in txn: inout WriteTransaction) throws {
        try deleteAll(TakeoverCheck.key(of: region), in: &txn)
        try removeUnusedFunctionCopies(from: region, in: &txn)
    }

    /// Returns the secret if its rotation must become dormant, which applies only to secrets under a rule, and to
    /// primaries that are taken back from a switch-over. A replica qualifies only by a takeover: after
    /// StopReplicationToReplica, the original goes on rotating.
    func secretToMarkDormant(
        _ resource: LocalResource, movingTo replication: SecretReplication, isPromotion: Bool,
        in txn: borrowing WriteTransaction
    ) throws -> (record: SecretRecord, role: Dormancy.Role)? {
        guard mutation.level >= .v0_10, let key = resource.id.secret?.key,
            try store.rotations.rotation(of: resource.number, in: txn)?.isEnabledOrDormant == true
        else { return nil }
        let previous = try store.replicas.replication(of: resource.number, in: txn)
        let isTakenOver = replication.successor != nil
        guard isTakenOver || isPromotion && (replication.promotionEpoch > 0 || previous?.successor != nil),
            let follower = isTakenOver ? replication : previous,
            try store.standby.keepsRotation(of: resource.id, as: follower, in: txn),
            let record = try store.secrets.record(key, in: txn)
        else { return nil }
        return (record, isTakenOver ? .takenOver : .primary)
    }
}
