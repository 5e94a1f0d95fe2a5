package import ByteCodec
package import LMDB
internal import Secrets
package import State

/// A region's claim to be the primary of a resource, which comes with each copy.
package struct PrimaryClaim: Equatable, Sendable {
    package var origin: SecretReplication.Origin
    package var conflictPolicy: SecretReplication.ConflictPolicy
    /// See ``SecretReplication/Replica/isEstablished``.
    var isEstablished: Bool
    /// See ``CopySource/hasDiverged``.
    var hasDiverged: Bool

    package init(origin: SecretReplication.Origin, conflictPolicy: SecretReplication.ConflictPolicy, source: CopySource)
    {
        self.origin = origin
        self.origin.position = source.position
        self.conflictPolicy = conflictPolicy
        isEstablished = conflictPolicy == .takeOver || source.header?.isEstablished == true
        hasDiverged = source.hasDiverged
    }
}

/// The claim of a region that took over a resource, and deleted it before the receiver had followed. Since
/// ``FeatureLevel/v0_10``.
package struct TakeoverClaim: Equatable, Sendable {
    var requestIndex: UInt64
    var promotionEpoch: UInt32

    /// Whether the sender has only removed the receiver's replica. The claim then counts against a replica of a third
    /// region alone. Since ``FeatureLevel/v0_11``.
    var isRemoval: Bool { requestIndex == 0 }

    package func primaryClaim(from source: CopySource) -> PrimaryClaim {
        PrimaryClaim(
            origin: SecretReplication.Origin(
                region: source.region, requestIndex: requestIndex, promotionEpoch: promotionEpoch),
            conflictPolicy: .takeOver, source: source)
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

    /// Handles the notice that a region has promoted its replica, declines to follow this region, or has seen roles
    /// change.
    package mutating func detachReplica(
        of resource: LocalResource, at source: CopySource, requestIndex: UInt64, in txn: inout WriteTransaction
    ) throws {
        let region = source.region
        var replication = try store.replicas.replication(of: resource.number, in: txn)
        // The sender has made its replica independent, and lacks changes that this one holds. It had followed a takeover
        // that this region forgot. With that takeover's epoch, this replica refuses the independent item.
        if mutation.level >= .v0_13, var origin = replication?.origin, origin.orphanState == .behind,
            origin.promotionEpoch == 0, source.hasDiverged, source.header?.followedEpoch == nil
        {
            origin.promotionEpoch = 1
            try save(.replica(origin), of: resource, in: &txn)
        }
        guard let replica = replication?.replica(in: region) else { return try verifyPrimary(of: resource, in: &txn) }
        guard replica.requestIndex == requestIndex || (requestIndex == 0 && replica.conflictPolicy == .takeOver) else {
            // The replica's status may no longer be true, and a delivery renews it.
            if mutation.level >= .v0_11 { try enqueueDelivery(replica, of: resource, in: &txn) }
            return
        }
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
        var replication = try store.replicas.replication(of: resource.number, in: txn)
        if let result = try resolvePrimaryConflict(claim, resource, &replication, in: &txn) {
            guard result == .superseded else { return false }
            // Queues a removal, in case a delivery from this region has recreated the resource there.
            try enqueueDelivery(claim.origin.region, .removed, of: resource, in: &txn)
            return true
        }
        guard relation(of: replication, to: claim, isSameResource: true) != .unrelated else { return false }
        // The tombstone takes the replica's rank, and must outrank the former primary.
        if mutation.level >= .v0_11, var origin = replication?.origin, claim.origin.rank > origin.rank {
            // That primary may have been detached, and would then never learn that its replica is gone.
            if origin.region != claim.origin.region {
                try announceRoleChange(of: resource, to: [origin.region], in: &txn)
            }
            (origin.region, origin.promotionEpoch) = (claim.origin.region, claim.origin.promotionEpoch)
            try save(.replica(origin), of: resource, in: &txn)
        }
        return true
    }

    /// Makes a former primary independent, since the region that took over has removed it from its replicas.
    package mutating func releaseTakenOver(_ resource: LocalResource, in txn: inout WriteTransaction) throws {
        try movePrimary(resource, to: .primary([], former: nil), in: &txn)
        try enroll(resource, in: &txn)
    }

    /// Resolves the conflict when `region` claims to be the resource's primary, but the local one does not follow it,
    /// because one or both sides have been promoted or restored.
    ///
    /// - Returns: The result of the delivery, or nil if the conflict does not prevent storing the resource.
    package mutating func resolvePrimaryConflict(
        _ claim: PrimaryClaim, _ resource: LocalResource,
        _ replication: inout SecretReplication?,
        in txn: inout WriteTransaction
    ) throws -> DeliveryResult? {
        let region = claim.origin.region
        let remoteRank = claim.origin.rank
        if let origin = replication?.origin {
            guard mutation.level >= .v0_11, !accepts(claim, asReplicaOf: origin) else { return nil }
            if origin.region == region || remoteRank > origin.rank { try verifyPrimary(of: resource, in: &txn) }
            return .nameTaken
        }
        if case .takenOver(var successor, let promotion)? = replication {
            if claim.isEstablished,
                remoteRank > PromotionRank(promotionEpoch: promotion, region: successor.region)
            {
                if successor.region != region {
                    // Resets the delivered value number, because it applied to the region that took over before.
                    successor.deliveredUpToValueNumber = nil
                    try announceRoleChange(of: resource, to: [successor.region], in: &txn)
                }
                successor.region = region
                try movePrimary(
                    resource, to: .takenOver(by: successor, promotion: claim.origin.promotionEpoch), in: &txn)
            }
            return successor.region == region && claim.conflictPolicy != .replace ? .superseded : nil
        }
        if isRival(claim, of: replication) { return try compareRanks(claim, resource, replication, in: &txn) }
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
        if replica != nil, claim.conflictPolicy == .takeOver || hasTakenOver || isRankDecisive {
            return try compareRanks(claim, resource, replication, in: &txn)
        }
        // A rule's entry stays unless the secret is overwritten, so that both regions report the name conflict.
        if replica?.isRuleReplica == true, claim.conflictPolicy == .none { return nil }
        // Nor does a rule's claim cancel a caller's new request.
        if mutation.level >= .v0_11, claim.origin.isRuleReplica, replica?.isEstablished == false { return nil }
        try removeReplicaEntry(of: resource, in: region, &replication, in: &txn)
        return nil
    }

    /// Whether the claim comes from another primary of the same resource. It is enough that one side knows of their
    /// common past, since a restore or a lost delivery may have hidden it from the other (regions.md R1).
    private func isRival(_ claim: PrimaryClaim, of replication: SecretReplication?) -> Bool {
        // A forced claim overwrites the local primary instead, unless requested replicas in third regions prevent that.
        let overwrites =
            claim.conflictPolicy == .replace
            && replication?.requestedReplicas.contains { $0.region != claim.origin.region } != true
        return mutation.level >= .v0_11 && !overwrites && replication?.isDetached != true
            && max(claim.origin.promotionEpoch, replication?.promotionEpoch ?? 0) > 0
            && (claim.isEstablished || replication?.replica(in: claim.origin.region)?.isEstablished == true)
    }

    /// Marks the local primary as taken over, unless it has the higher rank.
    private mutating func compareRanks(
        _ claim: PrimaryClaim, _ resource: LocalResource, _ replication: SecretReplication?,
        in txn: inout WriteTransaction
    ) throws -> DeliveryResult {
        let localRank = PromotionRank(promotionEpoch: replication?.promotionEpoch ?? 0, region: store.scope.region)
        guard claim.origin.rank > localRank else { return .takenOver }
        let replica =
            replication?.replica(in: claim.origin.region)
            ?? SecretReplication.Replica(
                region: claim.origin.region, conflictPolicy: .none, requestIndex: index, status: .inProgress,
                isRuleReplica: claim.origin.isRuleReplica)
        let successor = try updatingDeliveredWatermark(replica, of: resource, in: txn)
        try markTakenOver(resource, by: successor, promotionEpoch: claim.origin.promotionEpoch, in: &txn)
        return .superseded
    }

    /// Whether a replica of the same resource follows the claim.
    private func accepts(_ claim: PrimaryClaim, asReplicaOf origin: SecretReplication.Origin) -> Bool {
        let sender = claim.origin
        guard sender.region != origin.region else {
            // A restored region that has detached its stale replica must not overwrite the newer one.
            return claim.isEstablished || !claim.hasDiverged || sender.promotionEpoch >= origin.promotionEpoch
        }
        guard sender.promotionEpoch > 0, sender.rank > origin.rank else { return false }
        if mutation.level >= .v0_11, claim.isEstablished || origin.isOrphaned { return true }
        return claim.conflictPolicy != .none && origin.otherReplicas.contains { $0.region == sender.region }
    }

    /// Stores the origin of a replica that has received a complete copy.
    ///
    /// - Parameter previous: The former role of the same resource; nil if the resource is new here.
    package mutating func follow(
        _ claimed: SecretReplication.Origin, as resource: LocalResource, after previous: SecretReplication?,
        in txn: inout WriteTransaction
    ) throws {
        guard mutation.level >= .v0_11, let former = previous?.origin else {
            return try save(.replica(claimed), of: resource, in: &txn)
        }
        var origin = claimed
        origin.promotionEpoch = max(claimed.promotionEpoch, former.promotionEpoch)
        try save(.replica(origin), of: resource, in: &txn)
        if former.region != origin.region, !origin.otherReplicas.contains(where: { $0.region == former.region }) {
            try announceRoleChange(of: resource, to: [former.region], in: &txn)
        }
        // A target that has detached its replica during a switch-over does not know this region's former replicas.
        if former.isDemoted {
            let known = origin.otherReplicas.map(\.region) + [origin.region]
            let stranded = former.otherReplicas.map(\.region).filter { !known.contains($0) }
            try announceRoleChange(of: resource, to: stranded, in: &txn)
        }
        // Only a primary that sends headers can take back its epoch.
        let hasLostEpoch = origin.promotionEpoch > claimed.promotionEpoch && claimed.position.index != .max
        // Copies and answers travel in different sessions, so either may be the older one.
        let isAsking =
            try store.replicas.deliveryRow(to: origin.region, resource.number, in: txn)?.kind == .resendRequested
        if hasLostEpoch || isAsking || former.isOrphaned { try verifyPrimary(of: resource, in: &txn) }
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
        try delete(DeliveryRow.key(to: region, resource: resource.number), in: &txn)
    }

    /// What the local resource with a delivered resource's name is to the region that sent it.
    package enum LocalRelation {
        case unrelated
        case replica
        /// A replica of the same resource, whose primary was in a third region until the sender took over.
        case replicaOfFormerPrimary
        /// The former primary, from which the sender took over.
        case takenOver
    }

    package func relation(
        of replication: SecretReplication?, to claim: PrimaryClaim, isSameResource: Bool
    ) -> LocalRelation {
        let sender = claim.origin
        switch replication {
        case .replica(let storedOrigin)? where storedOrigin.region == sender.region: return .replica
        case .replica(let storedOrigin)?:
            return isSameResource && accepts(claim, asReplicaOf: storedOrigin) ? .replicaOfFormerPrimary : .unrelated
        case .takenOver(let successor, _)?:
            let isTakenOver = successor.region == sender.region && (mutation.level < .v0_9 || isSameResource)
            return isTakenOver ? .takenOver : .unrelated
        case .primary?, nil: return .unrelated
        }
    }
}
