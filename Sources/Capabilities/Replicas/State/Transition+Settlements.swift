internal import AuditRecords
import ByteCodec
import LMDB
package import ParameterStore
import Secrets
import State

/// Records the results of deliveries to another region.
extension Transition {
    mutating func settle(_ settlements: [Settlement], region: String, in txn: inout WriteTransaction) throws -> Outcome
    {
        for settlement in settlements {
            let key = StateKeys.delivery(to: region, resource: settlement.resourceNumber)
            if try isRoutineSettlement(settlement, at: key, in: txn) {
                try delete(tables.deliveries, key: key.span.bytes, in: &txn)
            } else {
                try settle(settlement, region: region, in: &txn)
            }
        }
        try recordDelivery(to: region, in: &txn)
        return .done
    }

    /// The fast path: whether an in-sync replica received the latest change, and no audit record needs the secret's
    /// name.
    private func isRoutineSettlement(_ settlement: Settlement, at key: ShortBytes, in txn: borrowing WriteTransaction)
        throws -> Bool
    {
        guard settlement.result == .done, settlement.isFinalPart, mutation.origin == nil else { return false }
        guard let row = try tables.deliveries.raw.get(key.span.bytes, in: txn) else { return false }
        return try store.decode(tables.deliveries) { try DeliveryRow.logIndexIfBehind(decoding: row) }
            == settlement.logIndex
    }

    private mutating func settle(_ settlement: Settlement, region: String, in txn: inout WriteTransaction) throws {
        guard let originalRow = try store.replicas.deliveryRow(to: region, settlement.resourceNumber, in: txn) else {
            return
        }
        let isFinal =
            settlement.result == .done
            ? settlement.isFinalPart : settlement.result != .incomplete && !settlement.result.isRetryable
        let orphanState =
            originalRow.kind == .resendRequested ? SecretReplication.OrphanState(answer: settlement.result) : nil
        if isFinal || settlement.result.isRetryable, mutation.origin != nil, originalRow.changedSince != nil,
            try !isRepeatedRuleFailure(settlement, region: region, in: txn)
        {
            let resource = originalRow.resource
            auditEvent(
                .replicationSent, on: resource, region: region,
                error: settlement.result == .done ? nil : "\(settlement.result)")
            // An orphaned replica is kept, since it may be the last copy: it was promoted after the snapshot, or the
            // primary's region was restored too.
            if orphanState == .noPrimary || orphanState != nil && mutation.level >= .v0_11 {
                auditEvent(.replicaOrphaned, on: resource, region: region, error: nil)
            }
        }
        if let orphanState {
            try markOrphaned(
                settlement.resourceNumber, as: orphanState, by: region,
                isCurrent: settlement.logIndex == originalRow.logIndex, in: &txn)
        }
        var row = originalRow
        if case .behind(let valueNumber) = originalRow.kind {
            row.kind =
                settlement.result == .done
                ? .behind(deliveredUpToValueNumber: max(valueNumber, settlement.deliveredUpToValueNumber ?? 0))
                : .changed
        }
        // If the secret changed again after it was sent, measure its lag from now.
        if isFinal { row.pendingSince = mutation.at }
        if isFinal, settlement.logIndex == row.logIndex || RegionFaultInjector.isPlanted(.newerChangeSettled) {
            let key = StateKeys.delivery(to: region, resource: settlement.resourceNumber)
            try delete(tables.deliveries, key: key.span.bytes, in: &txn)
        } else if isFinal || row != originalRow {
            try save(row, to: region, of: settlement.resourceNumber, in: &txn)
        }
        if case .behind = row.kind { return }
        try settleReplica(settlement, region: region, originalRow, in: &txn)
        // Once a former primary knows that its replica is independent, this region's rules apply to the resource.
        if case .detached = row.kind, let current = try replicationRow(settlement.resourceNumber, in: txn) {
            try enroll(current.resource, in: &txn)
        }
    }

    /// Whether a rule's replica has failed again for the same reason, which needs no further audit record.
    private func isRepeatedRuleFailure(_ settlement: Settlement, region: String, in txn: borrowing WriteTransaction)
        throws -> Bool
    {
        guard settlement.result != .done else { return false }
        return try store.replicas.replication(of: settlement.resourceNumber, in: txn)?.replicas.contains {
            $0.region == region && $0.isRuleReplica && $0.status == .failed(settlement.result)
        } ?? false
    }

    /// - Parameter row: The delivery row before this settlement.
    private mutating func settleReplica(
        _ settlement: Settlement, region: String, _ row: DeliveryRow, in txn: inout WriteTransaction
    ) throws {
        guard
            case .primary(var replicas, let formerPrimary)? = try store.replicas.replication(
                of: settlement.resourceNumber, in: txn),
            let replicaIndex = replicas.firstIndex(where: {
                $0.region == region && $0.requestIndex == settlement.requestIndex
            })
        else { return }
        let originalReplicas = replicas
        if case .behind(let valueNumber) = row.kind { replicas[replicaIndex].deliveredUpToValueNumber = valueNumber }
        let resource = LocalResource(number: settlement.resourceNumber, id: row.resource)
        if settlement.result == .takenOver {
            // The answer has no epoch, so store the lowest with which that region can have won.
            let rank = PromotionRank(promotionEpoch: formerPrimary?.promotionEpoch ?? 0, region: store.scope.region)
            let mayBeTie = mutation.level < .v0_11 || rank.promotionEpoch > 0 && region > rank.region
            return try markTakenOver(
                resource, by: replicas[replicaIndex],
                promotionEpoch: mayBeTie ? rank.promotionEpoch : rank.nextPromotionEpoch, in: &txn)
        }
        if settlement.result == .detached {
            replicas.remove(at: replicaIndex)
            try delete(DeliveryRow.key(to: region, resource: settlement.resourceNumber), in: &txn)
        } else {
            if mutation.level >= .v0_11, settlement.result == .nameTaken,
                replicas[replicaIndex].deliveredUpToValueNumber != nil,
                SecretReplication.primary(replicas, former: formerPrimary).isDetached
            {
                try renewRequest(&replicas[replicaIndex], among: originalReplicas, of: resource, in: &txn)
            }
            replicas[replicaIndex].settle(settlement)
            // A refusal is final: a later change must not overwrite on that caller's behalf. But keep the requester if
            // a newer request may have set it.
            if settlement.result.isOverwriteRefusal, settlement.logIndex == row.logIndex {
                replicas[replicaIndex].requester = nil
            }
        }
        guard replicas != originalReplicas else { return }
        try save(.primary(replicas, former: formerPrimary), of: resource, in: &txn)
        if settlement.result == .detached { try enroll(resource, in: &txn) }
    }

    /// Turns a detached primary's refused replica into a new request, which no ``Tombstone`` of an unrelated takeover
    /// stops. All other replicas must first answer a delivery, since one of them may have taken over from this region.
    private mutating func renewRequest(
        _ replica: inout SecretReplication.Replica, among replicas: [SecretReplication.Replica],
        of resource: LocalResource, in txn: inout WriteTransaction
    ) throws {
        let others = replicas.filter { [region = replica.region] in $0.region != region }
        if replica.status != .failed(.nameTaken) { try enqueueDeliveries(others, of: resource, in: &txn) }
        for other in others where try store.replicas.deliveryRow(to: other.region, resource.number, in: txn) != nil {
            return
        }
        replica.deliveredUpToValueNumber = nil
        try enqueueDelivery(replica.region, .changed, of: resource, in: &txn)
    }

    package mutating func auditEvent(
        _ action: ReplicasAuditAction, on resource: ReplicatedResource, region: String, error: String?
    ) {
        let scope = store.scope
        switch resource {
        case .secret(let key, let suffix):
            let arn = scope.arn(account: key.account, SecretReference(name: key.name, suffix: suffix))
            auditSecretEvent(action, on: arn, ["region": region], error: error)
        case .parameter(let id, _): auditEvent(action, on: id, region: region, error: error)
        }
    }

    package mutating func auditEvent(_ action: ReplicasAuditAction, on id: ParameterID, region: String, error: String?)
    {
        let scope = store.scope
        recordSystemEvent(action, of: "ssm", ["region": region, "error": error]) {
            $0.add(.account, id.account.description)
            $0.add(.resource, id.arn(in: scope))
        }
    }
}

extension SecretReplication.Replica {
    fileprivate mutating func settle(_ settlement: Settlement) {
        switch settlement.result {
        case .done:
            deliveredUpToValueNumber = settlement.deliveredUpToValueNumber
            conflictPolicy = .none
            requester = nil
            if settlement.isFinalPart { status = .inSync }
        // Send all values again (0). If that also fails, the replica itself is missing, so start over as for a new one
        // (nil).
        case .incomplete: deliveredUpToValueNumber = deliveredUpToValueNumber == 0 ? nil : 0
        case .nameTaken, .keyNotFound, .noAccount, .superseded, .keyDisabled, .keyPendingDeletion, .unreadable,
            .keyDenied, .overwriteDenied,
            .overwriteUndecided, .diskLow, .tierFull, .mixedKeys, .keyWithoutAlias, .primaryKeyUnusable:
            status = .failed(settlement.result)
        case .detached, .takenOver: break
        }
    }
}
