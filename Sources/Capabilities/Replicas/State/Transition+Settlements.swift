import ByteCodec
import LMDB
import Secrets
import State

/// Records the results of deliveries to another region.
extension Transition {
    mutating func settle(_ settlements: [Settlement], region: String, in txn: inout WriteTransaction) throws -> Outcome
    {
        for settlement in settlements {
            let key = StateKeys.delivery(to: region, secret: settlement.number)
            if try isRoutineSettlement(settlement, at: key, in: txn) {
                try delete(tables.deliveries, key: key.span.bytes, in: &txn)
            } else {
                try settle(settlement, region: region, in: &txn)
            }
        }
        return .done
    }

    /// The fast path: whether an in-sync replica received the latest change, and no audit record needs the secret's
    /// name.
    private func isRoutineSettlement(_ settlement: Settlement, at key: ShortBytes, in txn: borrowing WriteTransaction)
        throws -> Bool
    {
        guard settlement.result == .done, settlement.isWhole, mutation.origin == nil else { return false }
        guard let row = try tables.deliveries.raw.get(key.span.bytes, in: txn) else { return false }
        return try store.decode(tables.deliveries) { try DeliveryRow.positionIfBehind(decoding: row) }
            == settlement.position
    }

    private mutating func settle(_ settlement: Settlement, region: String, in txn: inout WriteTransaction) throws {
        guard let known = try store.deliveryRow(to: region, settlement.number, in: txn) else { return }
        let isFinal =
            settlement.result == .done
            ? settlement.isWhole : settlement.result != .incomplete && !settlement.result.isRetryable
        if isFinal || settlement.result.isRetryable, mutation.origin != nil, known.changedSince != nil {
            let secret = store.scope.arn(
                account: known.key.account, SecretReference(name: known.key.name, suffix: known.suffix))
            note("ReplicationSent", on: secret, region: region, settlement.result)
            // An orphaned replica is kept, since it may be the last copy: it was promoted after the snapshot, or the
            // primary's region was restored too.
            if known.kind == .wanted, settlement.result == .detached {
                note("ReplicaOrphaned", on: secret, ["region": region])
            }
        }
        var row = known
        if case .behind(let number) = known.kind {
            row.kind =
                settlement.result == .done
                ? .behind(valuesThrough: max(number, settlement.valuesThrough ?? 0)) : .changed
        }
        // If the secret changed again after it was sent, measure its lag from now.
        if isFinal { row.since = mutation.at }
        if isFinal, settlement.position == row.position {
            try delete(
                tables.deliveries, key: StateKeys.delivery(to: region, secret: settlement.number).span.bytes, in: &txn)
        } else if isFinal || row != known {
            try save(row, to: region, of: settlement.number, in: &txn)
        }
        if case .behind = row.kind { return }
        try settleReplica(settlement, region: region, known, in: &txn)
    }

    /// - Parameter row: The delivery row before this settlement.
    private mutating func settleReplica(
        _ settlement: Settlement, region: String, _ row: DeliveryRow, in txn: inout WriteTransaction
    ) throws {
        guard case .primary(var replicas, let former)? = try store.replication(of: settlement.number, in: txn),
            let replicaIndex = replicas.firstIndex(where: { $0.region == region && $0.request == settlement.request })
        else { return }
        let old = replicas
        if case .behind(let number) = row.kind { replicas[replicaIndex].valuesThrough = number }
        if settlement.result == .takenOver, let record = try find(row.key, in: txn) {
            return try markSuperseded(record, by: replicas[replicaIndex], promotion: former?.promotion ?? 0, in: &txn)
        }
        if settlement.result == .detached {
            replicas.remove(at: replicaIndex)
            try delete(
                tables.deliveries, key: StateKeys.delivery(to: region, secret: settlement.number).span.bytes, in: &txn)
        } else {
            replicas[replicaIndex].settle(settlement)
            // A refusal is final: a later change must not overwrite on that caller's behalf. But keep the requester if
            // a newer request may have set it.
            if settlement.result.isOverwriteRefusal, settlement.position == row.position {
                replicas[replicaIndex].requester = nil
            }
        }
        guard replicas != old else { return }
        try save(.primary(replicas, former: former), of: settlement.number, row.key, row.suffix, in: &txn)
    }
}

extension SecretReplication.Replica {
    fileprivate mutating func settle(_ settlement: Settlement) {
        switch settlement.result {
        case .done:
            valuesThrough = settlement.valuesThrough
            claim = .none
            requester = nil
            if settlement.isWhole { status = .inSync }
        // Send all values again. If that also fails, the replica itself is missing, so start over as for a new one.
        case .incomplete: valuesThrough = valuesThrough == 0 ? nil : 0
        case .nameTaken, .keyNotFound, .noAccount, .superseded, .keyDisabled, .keyPendingDeletion, .unreadable,
            .keyDenied, .overwriteDenied,
            .overwriteUndecided, .diskLow:
            status = .failed(settlement.result)
        case .detached, .takenOver: break
        }
    }
}
