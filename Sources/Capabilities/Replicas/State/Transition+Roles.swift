package import ByteCodec
package import LMDB
internal import Secrets
package import State

/// A region's claim to be the primary of a resource, which comes with each copy.
package struct PrimaryClaim: Equatable, Sendable {
    package var origin: SecretReplication.Origin
    package var conflictPolicy: SecretReplication.ConflictPolicy

    package init(origin: SecretReplication.Origin, conflictPolicy: SecretReplication.ConflictPolicy) {
        self.origin = origin
        self.conflictPolicy = conflictPolicy
    }
}

/// The claim of a region that took over a resource, and deleted it before the receiver had followed. Since
/// ``FeatureLevel/v0_10``.
package struct TakeoverClaim: Equatable, Sendable {
    var requestIndex: UInt64
    var promotionEpoch: UInt32

    package func primaryClaim(from region: String) -> PrimaryClaim {
        PrimaryClaim(
            origin: SecretReplication.Origin(
                region: region, requestIndex: requestIndex, promotionEpoch: promotionEpoch),
            conflictPolicy: .takeOver)
    }

    package func write(to writer: inout some ByteWriter) {
        writer.write(requestIndex)
        writer.write(promotionEpoch)
    }
}

extension ByteReader {
    package mutating func takeoverClaim() throws(DecodingFailure) -> TakeoverClaim {
        TakeoverClaim(requestIndex: try number(), promotionEpoch: try number())
    }
}

/// Decides which region is the primary, and so may write. The rules are the same for every kind of resource.
extension Transition {
    /// Refuses a caller's change to a resource unless this region is its primary, and no switch-over has fenced it.
    func checkWritable(_ number: UInt64, _ replication: SecretReplication?, in txn: borrowing WriteTransaction) throws {
        if RegionFaultInjector.isPlanted(.supersededPrimaryWrites), replication?.successor != nil { return }
        guard replication?.primaryRegion == nil else { throw RegionFailure.isReplica.asFailure }
        if RegionFaultInjector.isPlanted(.fenceIgnored) { return }
        try checkNotFenced(number, replication, in: txn)
    }

    /// Handles the notice that `region` has promoted its replica, or declines to follow this region.
    package mutating func detachReplica(
        of resource: LocalResource, in region: String, requestIndex: UInt64, in txn: inout WriteTransaction
    ) throws {
        var replication = try store.replication(of: resource.number, in: txn)
        guard let replica = replication?.replicas.first(where: { $0.region == region }),
            replica.requestIndex == requestIndex || (requestIndex == 0 && replica.conflictPolicy == .takeOver)
        else { return }
        try removeReplicaEntry(of: resource, in: region, &replication, in: &txn)
        // Queue a removal, in case a delivery recreated the replica after it was promoted and deleted.
        try enqueueDelivery(region, .removed, of: resource, in: &txn)
        // A rule's new delivery replaces that removal. It adopts such a replica, or else reports the name conflict.
        try enroll(resource, in: &txn)
    }

    /// Applies the claim of a region that took over the resource and then deleted it.
    ///
    /// - Returns: Whether the claim wins, so that the caller must retain the local resource as replaced.
    package mutating func acceptDeletion(
        of resource: LocalResource, by claim: PrimaryClaim, in txn: inout WriteTransaction
    )
        throws -> Bool
    {
        var replication = try store.replication(of: resource.number, in: txn)
        if let result = try resolvePrimaryConflict(claim, resource, &replication, in: &txn) {
            guard result == .superseded else { return false }
            // Queues a removal, in case a delivery from this region has recreated the resource there.
            try enqueueDelivery(claim.origin.region, .removed, of: resource, in: &txn)
            return true
        }
        return relation(of: replication, to: claim.origin, isSameResource: true, policy: .takeOver) != .unrelated
    }

    /// Makes a former primary independent, since the region that took over has removed it from its replicas.
    package mutating func releaseSuperseded(_ resource: LocalResource, in txn: inout WriteTransaction) throws {
        try movePrimary(resource, to: .primary([], former: nil), in: &txn)
        try enroll(resource, in: &txn)
    }

    package var missingReplicaResult: DeliveryResult { mutation.level >= .v0_6 ? .detached : .done }

    package mutating func requeueReplica(
        _ resource: LocalResource, _ replication: SecretReplication?, to region: String, in txn: inout WriteTransaction
    ) throws -> DeliveryResult {
        // After a restore, each region can be a replica of the other. The resource then has no primary.
        if mutation.level >= .v0_10, replication?.isReplica(of: region) == true { return missingReplicaResult }
        guard case .primary(var replicas, let formerPrimary)? = replication else { return .done }
        guard let replicaIndex = replicas.firstIndex(where: { $0.region == region }) else {
            return missingReplicaResult
        }
        // Skip an in-sync replica with no pending delivery. If its region lost it in a restore from backup, that
        // region's new history ID already triggers a comparison of all its replicas.
        if mutation.level >= .v0_6, replicas[replicaIndex].status == .inSync,
            try store.deliveryRow(to: region, resource.number, in: txn) == nil
        {
            return .done
        }
        replicas[replicaIndex] = try updatingDeliveredWatermark(replicas[replicaIndex], of: resource, in: txn)
        replicas[replicaIndex].status = .inProgress
        try save(.primary(replicas, former: formerPrimary), of: resource, in: &txn)
        try enqueueDelivery(region, .changed, of: resource, in: &txn)
        return .done
    }

    /// Resolves the conflict when `region` claims to be the resource's primary, but the local one is not a replica,
    /// because one or both sides have been promoted.
    ///
    /// - Returns: The result of the delivery, or nil if the conflict does not prevent storing the resource.
    package mutating func resolvePrimaryConflict(
        _ claim: PrimaryClaim, _ resource: LocalResource,
        _ replication: inout SecretReplication?,
        in txn: inout WriteTransaction
    ) throws -> DeliveryResult? {
        let region = claim.origin.region
        let remoteRank = claim.origin.rank
        if case .superseded(var successor, let promotion)? = replication {
            if claim.conflictPolicy == .takeOver,
                remoteRank > PromotionRank(promotionEpoch: promotion, region: successor.region)
            {
                // Resets the delivered value number, because it applied to the region that took over before.
                if successor.region != region { successor.deliveredUpToValueNumber = nil }
                successor.region = region
                try movePrimary(
                    resource, to: .superseded(by: successor, promotion: claim.origin.promotionEpoch), in: &txn)
            }
            return successor.region == region && claim.conflictPolicy != .replace ? .superseded : nil
        }
        guard case .primary(let replicas, let formerPrimary)? = replication else { return nil }
        let replica = replicas.first { $0.region == region }
        let hasTakenOver = replica?.conflictPolicy == .takeOver
        // The policy `takeOver` ends with the first delivery. A region that is later restored to a time before the
        // takeover is recognized by its lower epoch.
        let localEpoch = formerPrimary?.promotionEpoch ?? 0
        let comparesEpochs = mutation.level >= .v0_10 && claim.conflictPolicy != .replace
        if formerPrimary?.region == region, formerPrimary?.requestIndex == claim.origin.requestIndex {
            return hasTakenOver || comparesEpochs && localEpoch > claim.origin.promotionEpoch ? .takenOver : .detached
        }
        // A rule also enrolls a resource that was detached on purpose. That entry has never been delivered.
        let hasReplicated = replica.map {
            !$0.isRuleReplica || $0.status == .inSync || $0.deliveredUpToValueNumber != nil
        }
        let isRankDecisive = comparesEpochs && hasReplicated == true && localEpoch != claim.origin.promotionEpoch
        // Only a region that was given a replica can take over.
        if let replica, claim.conflictPolicy == .takeOver || hasTakenOver || isRankDecisive {
            guard remoteRank > PromotionRank(promotionEpoch: localEpoch, region: store.scope.region) else {
                return .takenOver
            }
            let successor = try updatingDeliveredWatermark(replica, of: resource, in: txn)
            try markSuperseded(resource, by: successor, promotionEpoch: claim.origin.promotionEpoch, in: &txn)
            return .superseded
        }
        // A rule's entry stays unless the secret is overwritten, so that both regions report the name conflict.
        if replica?.isRuleReplica == true, claim.conflictPolicy == .none { return nil }
        try removeReplicaEntry(of: resource, in: region, &replication, in: &txn)
        return nil
    }

    private mutating func removeReplicaEntry(
        of resource: LocalResource, in region: String, _ replication: inout SecretReplication?,
        in txn: inout WriteTransaction
    ) throws {
        guard case .primary(var replicas, let formerPrimary)? = replication,
            let replicaIndex = replicas.firstIndex(where: { $0.region == region })
        else { return }
        replicas.remove(at: replicaIndex)
        let updatedReplication = SecretReplication.primary(replicas, former: formerPrimary)
        replication = updatedReplication
        try save(updatedReplication, of: resource, in: &txn)
        try delete(
            tables.deliveries, key: StateKeys.delivery(to: region, resource: resource.number).span.bytes, in: &txn)
    }

    /// What the local resource with a delivered resource's name is to the region that sent it.
    package enum LocalRelation {
        case unrelated
        case replica
        /// A replica of the same resource, whose primary was in a third region until the sender took over.
        case replicaOfFormerPrimary
        /// The former primary, from which the sender took over.
        case superseded
    }

    package func relation(
        of replication: SecretReplication?, to sender: SecretReplication.Origin, isSameResource: Bool,
        policy: SecretReplication.ConflictPolicy
    ) -> LocalRelation {
        switch replication {
        case .replica(let storedOrigin)? where storedOrigin.region == sender.region: return .replica
        case .replica(let storedOrigin)?:
            let wasPromoted =
                sender.promotionEpoch > 0 && sender.rank > storedOrigin.rank
                && storedOrigin.otherReplicas.contains { $0.region == sender.region }
            return isSameResource && wasPromoted && policy != .none ? .replicaOfFormerPrimary : .unrelated
        case .superseded(let successor, _)?:
            let isSuperseded = successor.region == sender.region && (mutation.level < .v0_9 || isSameResource)
            return isSuperseded ? .superseded : .unrelated
        case .primary?, nil: return .unrelated
        }
    }
}
