package import LMDB
internal import State

/// Finds the replicas that have lost their primary (regions.md R10).
///
/// Whenever roles may have changed, a replica sends `resendRequested` to its primary's region. Only the answer marks it
/// as an orphan, and only a delivery clears the mark.
extension Transition {
    /// Asks those regions to verify their roles for the resource.
    mutating func announceRoleChange(of resource: LocalResource, to regions: [String], in txn: inout WriteTransaction)
        throws
    {
        guard mutation.level >= .v0_11 else { return }
        for region in regions where try store.replicas.region(region, in: txn) != nil {
            switch try store.replicas.deliveryRow(to: region, resource.number, in: txn)?.kind {
            case nil, .read?, .resendRequested?, DeliveryRow.Kind.roleChanged?:
                try enqueueDelivery(region, .roleChanged, of: resource, in: &txn)
            // Each of these has the same effect, and must not be lost.
            case .changed?, .behind?, .removed?, .primaryDeleted?, .detached?: continue
            }
        }
    }

    /// If the resource is a replica, asks whether its primary still knows it.
    package mutating func verifyPrimary(of resource: LocalResource, in txn: inout WriteTransaction) throws {
        guard mutation.level >= .v0_11,
            let origin = try store.replicas.replication(of: resource.number, in: txn)?.origin,
            try store.replicas.region(origin.region, in: txn) != nil
        else { return }
        try enqueueDelivery(origin.region, .resendRequested, of: resource, in: &txn)
    }

    /// The answer to `resendRequested` if this region does not have the resource.
    package var missingReplicaResult: DeliveryResult { mutation.level >= .v0_6 ? .detached : .done }

    /// The answer to `resendRequested` if this region has the primary, which lists no replica in `region`.
    private func unlistedReplicaResult(for region: String, in txn: borrowing WriteTransaction) throws -> DeliveryResult
    {
        guard try min(mutation.level, store.replicas.level(ofRegion: region, in: txn) ?? .v0_1) >= .v0_13,
            try store.standby.mayHaveRemovedPairing(with: region, in: txn)
        else { return missingReplicaResult }
        return .nameTaken
    }

    /// Asks again about the replicas that the region's new rules may adopt. It may have deleted their primaries since
    /// its last answer, and would then send nothing.
    mutating func verifyUnlistedReplicas(of region: String, in txn: inout WriteTransaction) throws {
        guard mutation.level >= .v0_13 else { return }
        let numbers = try replicatedNumbers(in: txn) { $0.isReplica(of: region) && $0.origin?.orphanState == .unlisted }
        for number in numbers {
            if let row = try replicationRow(number, in: txn) { try verifyPrimary(of: row.resource, in: &txn) }
        }
    }

    /// Answers `resendRequested`. ``SecretReplication/OrphanState`` has the meaning of each result.
    package mutating func requeueReplica(
        _ resource: LocalResource, _ replication: SecretReplication, for source: CopySource,
        in txn: inout WriteTransaction
    ) throws -> DeliveryResult {
        let region = source.region
        guard case .primary(var replicas, var formerPrimary) = replication else {
            return try answerAsFollower(resource, replication, to: source, in: &txn)
        }
        guard let replicaIndex = replicas.firstIndex(where: { $0.region == region }) else {
            return try unlistedReplicaResult(for: region, in: txn)
        }
        if let epoch = source.header?.followedEpoch, epoch > replication.promotionEpoch {
            if !replication.isDetached || replicas[replicaIndex].isEstablished {
                // Takes back an epoch that this region was given, and has forgotten in a restore (regions.md R2).
                formerPrimary = SecretReplication.Origin(region: region, requestIndex: 0, promotionEpoch: epoch)
                try enqueueDeliveries(replicas, of: resource, in: &txn)
            } else if replicas[replicaIndex].status == .failed(.nameTaken) {
                return missingReplicaResult
            }
        }
        // Skip an in-sync replica with no pending delivery. If its region lost it in a restore from backup, that
        // region's new history ID already triggers a comparison of all its replicas.
        if mutation.level >= .v0_6, replicas[replicaIndex].status == .inSync,
            try store.replicas.deliveryRow(to: region, resource.number, in: txn) == nil
        {
            return .done
        }
        replicas[replicaIndex] = try updatingDeliveredWatermark(replicas[replicaIndex], of: resource, in: txn)
        replicas[replicaIndex].status = .inProgress
        try save(.primary(replicas, former: formerPrimary), of: resource, in: &txn)
        try enqueueDelivery(region, .changed, of: resource, in: &txn)
        return .done
    }

    private mutating func answerAsFollower(
        _ resource: LocalResource, _ replication: SecretReplication, to source: CopySource,
        in txn: inout WriteTransaction
    ) throws -> DeliveryResult {
        let region = source.region
        guard mutation.level >= .v0_11 else {
            return mutation.level >= .v0_10 && replication.isReplica(of: region) ? missingReplicaResult : .done
        }
        guard replication.primaryRegion == region, let epoch = source.header?.followedEpoch else {
            return missingReplicaResult
        }
        // Each region follows the other. That is normal during a handover.
        if replication.isDemoted(to: region), try store.standby.activeSwitchOver(in: txn)?.target == region {
            return .done
        }
        let isAhead =
            PromotionRank(promotionEpoch: replication.promotionEpoch, region: region)
            > PromotionRank(promotionEpoch: epoch, region: store.scope.region)
        if replication.origin?.orphanState != (isAhead ? .ahead : .behind) { try verifyPrimary(of: resource, in: &txn) }
        return isAhead ? .takenOver : .superseded
    }

    /// Records the answer to `resendRequested`.
    ///
    /// - Parameter isCurrent: False if the question was queued again after it was sent.
    mutating func markOrphaned(
        _ number: UInt64, as state: SecretReplication.OrphanState, by region: String, isCurrent: Bool,
        in txn: inout WriteTransaction
    ) throws {
        guard let row = try replicationRow(number, in: txn), var origin = row.replication.origin,
            origin.region == region,
            mutation.level >= .v0_11 ? isCurrent : origin.isRuleReplica && state == .noPrimary
        else { return }
        if !origin.isOrphaned {
            try announceRoleChange(of: row.resource, to: origin.otherReplicas.map(\.region), in: &txn)
        }
        origin.orphanState = state == .unlisted && mutation.level < .v0_13 ? .noPrimary : state
        try save(.replica(origin), of: row.resource, in: &txn)
    }
}
