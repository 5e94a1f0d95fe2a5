import ByteCodec
import Crypto
package import LMDB
import Rotation
import Secrets
import State

/// Applies the commands that add, remove and promote cross-region replicas (behaviour 3.15).
extension Transition {
    /// Creates the secret and its replica entries atomically.
    mutating func createSecret(_ command: CreateSecret, with request: ReplicaRequest, in txn: inout WriteTransaction)
        throws -> Outcome
    {
        let isNew = try find(command.secret.name, in: txn) == nil
        if isNew { try validateReplicaRequest(request, existing: [], in: txn) }
        let outcome = try createSecret(command, in: &txn)
        guard isNew, var record = try find(command.secret.name, in: txn) else { return outcome }
        // A standby rule may have added replicas already.
        record.replication = try store.replicas.replication(of: record.number, in: txn)
        try replicate(record, request, in: &txn)
        return outcome
    }

    mutating func addReplicas(of secret: SecretReference, _ request: ReplicaRequest, in txn: inout WriteTransaction)
        throws -> Outcome
    {
        let record = try requireLiveSecret(secret, in: txn)
        try validateReplicaRequest(request, existing: record.replication?.replicas ?? [], in: txn)
        try replicate(record, request, in: &txn)
        return .secret(arn(record))
    }

    private func validateReplicaRequest(
        _ request: ReplicaRequest, existing replicas: [SecretReplication.Replica], in txn: borrowing WriteTransaction
    ) throws {
        for target in request.targets { _ = try requireRegion(target.region, in: txn) }
        try checkNotFenced(in: txn) { target in request.targets.contains { $0.region == target } }
        let regions = Set(replicas.map(\.region)).union(request.targets.map(\.region))
        guard regions.count <= StateLimits.replicasPerSecretMax else { throw RegionFailure.tooManyReplicas.asFailure }
    }

    /// Adds the requested replicas. An existing replica is retried, possibly with a different key.
    private mutating func replicate(_ record: SecretRecord, _ request: ReplicaRequest, in txn: inout WriteTransaction)
        throws
    {
        var replicas: [SecretReplication.Replica] = []
        var formerPrimary: SecretReplication.Origin? = nil
        if case .primary(let existingReplicas, let origin)? = record.replication {
            replicas = existingReplicas
            formerPrimary = origin
        }
        for target in request.targets {
            let replicaIndex = replicas.firstIndex { $0.region == target.region }
            var replica =
                replicaIndex.map { replicas[$0] }
                ?? SecretReplication.Replica(
                    region: target.region, conflictPolicy: .none, requestIndex: index, status: .inProgress)
            replica = try updatingDeliveredWatermark(replica, of: record.localResource, in: txn)
            // The request replaces a queued removal, and so must carry its claim.
            if case .primaryDeleted(let claim)? = try store.replicas.deliveryRow(
                to: target.region, record.number, in: txn)?.kind,
                claim.isRemoval, claim.promotionEpoch == formerPrimary?.promotionEpoch
            {
                replica.conflictPolicy = .takeOver
            }
            // An existing replica keeps its request index, so that if its region has promoted it meanwhile, nothing
            // here can overwrite it.
            if request.isForced, request.requester == nil {
                replica.conflictPolicy = .replace
            } else if replica.conflictPolicy != .takeOver {
                replica.conflictPolicy = .none
            }
            replica.requester = request.requester
            replica.isRuleReplica = false
            replica.kmsKeyID = target.kmsKeyID?.nonEmpty
            replica.status = .inProgress
            if let replicaIndex { replicas[replicaIndex] = replica } else { replicas.append(replica) }
        }
        // Notify all replicas, since each stores the list of the other replicas.
        try enqueueDeliveries(replicas, of: record.localResource, in: &txn)
        try save(.primary(replicas, former: formerPrimary), of: record.localResource, in: &txn)
    }

    mutating func removeReplicas(of secret: SecretReference, in regions: [String], in txn: inout WriteTransaction)
        throws -> Outcome
    {
        let record = try requireLiveSecret(secret, in: txn)
        guard case .primary(var replicas, let formerPrimary)? = record.replication,
            replicas.contains(where: { regions.contains($0.region) })
        else {
            return .secret(arn(record))
        }
        // A replica that a rule covers stays, as that rule's.
        let standbyRegions = try store.standby.regions(covering: record.localResource.id, in: txn)
        for replicaIndex in replicas.indices {
            let region = replicas[replicaIndex].region
            guard regions.contains(region), standbyRegions.contains(region) else { continue }
            replicas[replicaIndex].isRuleReplica = true
            replicas[replicaIndex].kmsKeyID = nil
            replicas[replicaIndex].requester = nil
            if replicas[replicaIndex].conflictPolicy == .replace { replicas[replicaIndex].conflictPolicy = .none }
        }
        let regions = regions.filter { !standbyRegions.contains($0) }
        for replica in replicas where regions.contains(replica.region) {
            // A third region that has yet to follow a takeover would ignore a plain removal.
            let needsClaim =
                try replica.conflictPolicy == .takeOver && replica.region != formerPrimary?.region
                && min(mutation.level, store.replicas.level(ofRegion: replica.region, in: txn) ?? .v0_1) >= .v0_11
            let claim = TakeoverClaim(requestIndex: 0, promotionEpoch: formerPrimary?.promotionEpoch ?? 0)
            try enqueueDelivery(
                replica.region, needsClaim ? .primaryDeleted(claim) : .removed, of: record.localResource, in: &txn)
        }
        replicas.removeAll { regions.contains($0.region) }
        try enqueueDeliveries(replicas, of: record.localResource, in: &txn)
        try save(.primary(replicas, former: formerPrimary), of: record.localResource, in: &txn)
        return .secret(arn(record))
    }

    /// - Parameter takingOver: Whether the former primary is lost, and must follow this secret when it returns.
    mutating func promote(_ secret: SecretReference, takingOver: Bool, in txn: inout WriteTransaction) throws -> Outcome
    {
        guard let record = try find(secret, in: txn) else { throw StoreFailure.secretNotFound }
        try promote(record.localResource, takingOver: takingOver, in: &txn)
        return .secret(arn(record))
    }

    package mutating func promote(_ resource: LocalResource, takingOver: Bool, in txn: inout WriteTransaction) throws {
        var replicas: [SecretReplication.Replica] = []
        var formerPrimary: SecretReplication.Origin? = nil
        switch try store.replicas.replication(of: resource.number, in: txn) {
        case nil: throw RegionFailure.notReplica.asFailure
        case .primary(let replicas, _)?:
            throw (replicas.allSatisfy(\.isRuleReplica) ? RegionFailure.notReplica : .isPrimary).asFailure
        case .takenOver(let successor, _)?:
            if mutation.level >= .v0_11 { formerPrimary = .init(region: successor.region, requestIndex: 0) }
            guard try store.replicas.region(successor.region, in: txn) != nil else { break }
            try enqueueDelivery(
                successor.region, .detached(requestIndex: 0), of: resource, in: &txn)
        case .replica(let origin)? where takingOver && (origin.requestIndex != 0 || mutation.level >= .v0_11):
            let epoch = max(
                origin.rank.nextPromotionEpoch,
                try store.replicas.region(origin.region, in: txn)?.lastPromotion?.epoch ?? 0)
            formerPrimary = SecretReplication.Origin(
                region: origin.region, requestIndex: origin.requestIndex, promotionEpoch: epoch)
            if RegionFaultInjector.isPlanted(.promotionKeepsEpoch) {
                formerPrimary?.promotionEpoch = origin.promotionEpoch
            }
            for target in [ReplicaRequest.Target(region: origin.region, isRuleReplica: origin.isRuleReplica)]
                + origin.otherReplicas
            {
                guard try store.replicas.region(target.region, in: txn) != nil,
                    !replicas.contains(where: { $0.region == target.region })
                else { continue }
                replicas.append(
                    SecretReplication.Replica(
                        region: target.region, kmsKeyID: target.kmsKeyID, conflictPolicy: .takeOver,
                        requestIndex: index,
                        status: .inProgress,
                        isRuleReplica: target.isRuleReplica))
                if target.isRuleReplica { try enableKeyComparison(with: target.region, in: &txn) }
            }
            try enqueueDeliveries(replicas, of: resource, in: &txn)
        case .replica(let origin)?:
            formerPrimary = SecretReplication.Origin(region: origin.region, requestIndex: origin.requestIndex)
            // A region that is no longer paired cannot be notified.
            guard try store.replicas.region(origin.region, in: txn) != nil else { break }
            // Otherwise a caller in this region could bypass a key that was disabled in the primary's.
            if !takingOver, try store.standby.hasWithheldValues(resource.id, in: txn) {
                throw RegionFailure.valuesWithheld.asFailure
            }
            try enqueueDelivery(
                origin.region, .detached(requestIndex: origin.requestIndex), of: resource,
                in: &txn)
            // The replicas of a demoted primary may still follow this region.
            if origin.isDemoted {
                try announceRoleChange(of: resource, to: origin.otherReplicas.map(\.region), in: &txn)
            }
        }
        try movePrimary(resource, to: .primary(replicas, former: formerPrimary), isPromotion: true, in: &txn)
        if !takingOver { try enroll(resource, in: &txn) }
    }

    /// Stores a change of the primary's region.
    package mutating func movePrimary(
        _ resource: LocalResource, to replication: SecretReplication, isPromotion: Bool = false,
        in txn: inout WriteTransaction
    ) throws {
        let dormant = try secretToMarkDormant(resource, movingTo: replication, isPromotion: isPromotion, in: txn)
        for adapter in ReplicasState.adapters where adapter.kind == resource.id.kind {
            try adapter.primaryWillMove(of: resource, to: replication, in: &self, &txn)
        }
        if replication.successor != nil { store.servingCache.invalidate(at: index) }
        if let dormant { try markRotationDormant(of: dormant.record, as: dormant.role, in: &txn) }
        try save(replication, of: resource, in: &txn)
    }

    /// Handles a replica that took over while this region was lost. The local secret stays unchanged and read-only
    /// until the operator decides.
    mutating func markTakenOver(
        _ resource: LocalResource, by successor: SecretReplication.Replica, promotionEpoch: UInt32,
        in txn: inout WriteTransaction
    ) throws {
        for replica in try store.replicas.replication(of: resource.number, in: txn)?.replicas ?? [] {
            try delete(DeliveryRow.key(to: replica.region, resource: resource.number), in: &txn)
            // The successor may not know this replica.
            if replica.region != successor.region {
                try announceRoleChange(of: resource, to: [replica.region], in: &txn)
            }
        }
        try movePrimary(resource, to: .takenOver(by: successor, promotion: promotionEpoch), in: &txn)
        try expectClaims(from: successor.region, after: resource.number, in: &txn)
    }

    mutating func rejoin(_ region: String, as plan: Digest, keepingHistory: Bool, in txn: inout WriteTransaction) throws
        -> Outcome
    {
        guard try store.replicas.rejoinDigest(region, keepsHistory: keepingHistory, in: txn) == plan else {
            throw StoreFailure.accessChanged
        }
        let limit = mutation.level >= .v0_10 ? StateLimits.deliveriesPerBatchMax : .max
        return try rejoin(region, keepingHistory: keepingHistory, limit: limit, in: &txn)
    }

    /// A repeated rejoin, which finds nothing left to do, ends no session.
    mutating func rejoinEndingSessions(
        _ region: String, as plan: Digest, keepingHistory: Bool, in txn: inout WriteTransaction
    ) throws -> Outcome {
        let wasTakenOver =
            try takenOverHome(by: region, in: txn) != nil || !store.rows(HeldResource.all(of: region), in: txn).isEmpty
            || !replicatedNumbers(limit: 1, in: txn, where: { $0.successor?.region == region }).isEmpty
        let outcome = try rejoin(region, as: plan, keepingHistory: keepingHistory, in: &txn)
        if wasTakenOver { try notifyObservers(.rejoined, in: &txn) }
        return outcome
    }

    /// Rejoins the accounts, and the first `limit` resources that were taken over.
    mutating func rejoin(_ region: String, keepingHistory: Bool, limit: Int = .max, in txn: inout WriteTransaction)
        throws -> Outcome
    {
        _ = try self.requireRegion(region, in: txn)
        let numbers = try replicatedNumbers(limit: limit, in: txn, where: { $0.successor?.region == region })
        if mutation.level >= .v0_10, !numbers.isEmpty {
            let adoptedRules = try store.standby.record(.incoming, of: region, in: txn).rules
            try handOverStandbyRules(to: region, where: adoptedRules.contains, in: &txn)
        }
        try rejoin(region, resourceNumbers: numbers, keepingHistory: keepingHistory, in: &txn)
        try releaseHeldResources(of: region, in: &txn)
        try rejoinAccounts(region, in: &txn)
        return .done
    }

    /// Skips any resource that `region` has not taken over.
    mutating func rejoin(
        _ region: String, resourceNumbers: [UInt64], keepingHistory: Bool, in txn: inout WriteTransaction
    ) throws {
        for number in resourceNumbers {
            guard let row = try replicationRow(number, in: txn), row.replication.successor?.region == region else {
                continue
            }
            // A request index of 0 marks a replica that has not yet received a delivery from its new primary.
            let origin = SecretReplication.Origin(
                region: region, requestIndex: 0, promotionEpoch: row.replication.promotionEpoch,
                retainedUpToValueNumber: keepingHistory && !RegionFaultInjector.isPlanted(.rejoinDropsHistory)
                    ? lastValueNumber : nil,
                isRuleReplica: row.replication.successor?.isRuleReplica == true)
            try save(.replica(origin), of: row.resource, in: &txn)
            try enqueueDelivery(region, .resendRequested, of: row.resource, in: &txn)
        }
    }

    // MARK: Changes

    /// Queues a delivery for every region that has a replica. The caller must have loaded `record.replication`.
    mutating func enqueueForReplicas(of record: SecretRecord, in txn: inout WriteTransaction) throws {
        guard let replicas = record.replication?.replicas else { return }
        try enqueueDeliveries(replicas, of: record.localResource, in: &txn)
    }

    mutating func enqueueDeliveries(
        _ replicas: [SecretReplication.Replica], of resource: LocalResource, in txn: inout WriteTransaction
    ) throws {
        for replica in replicas { try enqueueDelivery(replica, of: resource, in: &txn) }
    }

    package mutating func enqueueDelivery(
        _ replica: SecretReplication.Replica, of resource: LocalResource,
        in txn: inout WriteTransaction
    ) throws {
        let pendingRow = try store.replicas.deliveryRow(to: replica.region, resource.number, in: txn)
        let kind =
            deliveredWatermark(of: replica, resource.id.kind, pending: pendingRow).map {
                DeliveryRow.Kind.behind(deliveredUpToValueNumber: $0)
            }
            ?? .changed
        let row = DeliveryRow(
            logIndex: index, pendingSince: pendingRow?.changedSince ?? mutation.at, resource: resource.id, kind: kind,
            attribution: attribution(after: pendingRow?.attribution)
        )
        try save(row, to: replica.region, of: resource.number, in: &txn)
    }

    /// Returns the replica's entry with `deliveredUpToValueNumber` brought up to date. Call this before the replica
    /// stops being in sync.
    func updatingDeliveredWatermark(
        _ replica: SecretReplication.Replica, of resource: LocalResource, in txn: borrowing WriteTransaction
    ) throws -> SecretReplication.Replica {
        var updatedReplica = replica
        updatedReplica.deliveredUpToValueNumber =
            deliveredWatermark(
                of: replica, resource.id.kind,
                pending: try store.replicas.deliveryRow(to: replica.region, resource.number, in: txn))
            ?? replica.deliveredUpToValueNumber
        return updatedReplica
    }

    /// The highest value number that an in-sync replica has; nil if the replica's own `deliveredUpToValueNumber`
    /// applies. It always does for a parameter, whose values are counted by version number.
    private func deliveredWatermark(
        of replica: SecretReplication.Replica, _ kind: ReplicatedResource.Kind, pending row: DeliveryRow?
    ) -> UInt64? {
        guard mutation.level >= .v0_6, kind == .secret, replica.status == .inSync else { return nil }
        guard let row else { return lastValueNumber }
        if case .behind(let number) = row.kind { return number }
        return nil
    }

    mutating func enqueueDelivery(
        _ region: String, _ kind: DeliveryRow.Kind, of resource: LocalResource,
        in txn: inout WriteTransaction
    ) throws {
        let pendingRow = try store.replicas.deliveryRow(to: region, resource.number, in: txn)
        let row = DeliveryRow(
            logIndex: index, pendingSince: pendingRow?.changedSince ?? mutation.at, resource: resource.id, kind: kind,
            attribution: attribution(after: pendingRow?.attribution))
        try save(row, to: region, of: resource.number, in: &txn)
    }

    mutating func save(_ row: DeliveryRow, to region: String, of resourceNumber: UInt64, in txn: inout WriteTransaction)
        throws
    {
        var value = [UInt8](capacity: 128)
        row.write(to: &value)
        try put(
            tables.deliveries, key: StateKeys.delivery(to: region, resource: resourceNumber).span.bytes,
            value: value.span.bytes, in: &txn)
    }

    package mutating func save(
        _ replication: SecretReplication, of resource: LocalResource,
        in txn: inout WriteTransaction
    ) throws {
        // A secret that only rules have replicated must then look as if it had never been replicated.
        if replication == .primary([], former: nil), resource.id.kind == .secret,
            let replicas = try store.replicas.replication(of: resource.number, in: txn)?.replicas, !replicas.isEmpty,
            replicas.allSatisfy(\.isRuleReplica)
        {
            return try delete(ReplicationRow.key(of: resource.number), in: &txn)
        }
        let row = ReplicationRow(resource: resource.id, replication: replication)
        try seal(tables.replication, key: StateKeys.number(resource.number).span.bytes, in: &txn, row.write)
    }
}
