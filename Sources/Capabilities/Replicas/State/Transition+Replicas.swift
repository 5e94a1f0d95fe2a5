import ByteCodec
import Crypto
import LMDB
import Rotation
import Secrets
import State

/// Applies the commands that add, remove and promote cross-region replicas (reference, section 3.15).
extension Transition {
    /// Creates the secret and its replica entries atomically.
    mutating func createSecret(_ command: CreateSecret, with request: ReplicaRequest, in txn: inout WriteTransaction)
        throws -> Outcome
    {
        let isNew = try find(command.secret.name, in: txn) == nil
        if isNew { try check(request, existing: [], in: txn) }
        let outcome = try createSecret(command, in: &txn)
        guard isNew, let record = try find(command.secret.name, in: txn) else { return outcome }
        try replicate(record, request, in: &txn)
        return outcome
    }

    mutating func addReplicas(of secret: SecretReference, _ request: ReplicaRequest, in txn: inout WriteTransaction)
        throws -> Outcome
    {
        let record = try requireLiveSecret(secret, in: txn)
        try check(request, existing: record.replication?.replicas ?? [], in: txn)
        try replicate(record, request, in: &txn)
        return .secret(arn(record))
    }

    private func check(
        _ request: ReplicaRequest, existing replicas: [SecretReplication.Replica], in txn: borrowing WriteTransaction
    ) throws {
        for target in request.targets { _ = try region(target.region, in: txn) }
        let regions = Set(replicas.map(\.region)).union(request.targets.map(\.region))
        guard regions.count <= StateLimits.replicasPerSecretMax else { throw RegionFailure.tooManyReplicas.asFailure }
    }

    /// Adds the requested replicas. An existing replica is retried, possibly with a different key.
    private mutating func replicate(_ record: SecretRecord, _ request: ReplicaRequest, in txn: inout WriteTransaction)
        throws
    {
        var replicas: [SecretReplication.Replica] = []
        var former: SecretReplication.Origin? = nil
        if case .primary(let known, let origin)? = record.replication {
            replicas = known
            former = origin
        }
        for target in request.targets {
            let known = replicas.firstIndex { $0.region == target.region }
            var replica =
                known.map { replicas[$0] }
                ?? SecretReplication.Replica(region: target.region, claim: .none, request: index, status: .inProgress)
            replica = try withDeliveredValues(replica, of: record.number, in: txn)
            // An existing replica keeps its request index, so that if its region has promoted it meanwhile, nothing
            // here can overwrite it.
            if request.isForced, request.requester == nil {
                replica.claim = .replace
            } else if replica.claim != .takeOver {
                replica.claim = .none
            }
            replica.requester = request.requester
            replica.kmsKeyID = target.kmsKeyID?.nonEmpty
            replica.status = .inProgress
            if let known { replicas[known] = replica } else { replicas.append(replica) }
        }
        // Notify all replicas, since each stores the list of its siblings.
        try enqueueDeliveries(replicas, of: record, in: &txn)
        try save(.primary(replicas, former: former), of: record.number, record.key, record.suffix, in: &txn)
    }

    mutating func removeReplicas(of secret: SecretReference, in regions: [String], in txn: inout WriteTransaction)
        throws -> Outcome
    {
        let record = try requireLiveSecret(secret, in: txn)
        guard case .primary(var replicas, let former)? = record.replication,
            replicas.contains(where: { regions.contains($0.region) })
        else {
            return .secret(arn(record))
        }
        for replica in replicas where regions.contains(replica.region) {
            try enqueueDelivery(replica.region, .removed, of: record.number, record.key, record.suffix, in: &txn)
        }
        replicas.removeAll { regions.contains($0.region) }
        try enqueueDeliveries(replicas, of: record, in: &txn)
        try save(.primary(replicas, former: former), of: record.number, record.key, record.suffix, in: &txn)
        return .secret(arn(record))
    }

    /// - Parameter takingOver: Whether the former primary is lost, and must follow this secret when it returns.
    mutating func promote(_ secret: SecretReference, takingOver: Bool, in txn: inout WriteTransaction) throws -> Outcome
    {
        guard let record = try find(secret, in: txn) else { throw StoreFailure.secretNotFound }
        var replicas: [SecretReplication.Replica] = []
        var former: SecretReplication.Origin? = nil
        switch try store.replication(of: record.number, in: txn) {
        case nil: throw RegionFailure.notReplica.asFailure
        case .primary(let replicas, _)?: throw (replicas.isEmpty ? RegionFailure.notReplica : .isPrimary).asFailure
        case .superseded(let successor, _)?:
            guard try store.region(successor.region, in: txn) != nil else { break }
            try enqueueDelivery(
                successor.region, .detached(request: 0), of: record.number, record.key, record.suffix, in: &txn)
        case .replica(let origin)? where takingOver && origin.request != 0:
            let number = max(
                origin.rank.nextPromotion, try store.region(origin.region, in: txn)?.promotion?.number ?? 0)
            former = SecretReplication.Origin(region: origin.region, request: origin.request, promotion: number)
            for target in [ReplicaRequest.Target(region: origin.region)] + origin.siblings {
                guard try store.region(target.region, in: txn) != nil,
                    !replicas.contains(where: { $0.region == target.region })
                else { continue }
                replicas.append(
                    SecretReplication.Replica(
                        region: target.region, kmsKeyID: target.kmsKeyID, claim: .takeOver, request: index,
                        status: .inProgress))
            }
            try enqueueDeliveries(replicas, of: record, in: &txn)
        case .replica(let origin)?:
            former = SecretReplication.Origin(region: origin.region, request: origin.request)
            // A region that is no longer paired cannot be notified.
            guard try store.region(origin.region, in: txn) != nil else { break }
            try enqueueDelivery(
                origin.region, .detached(request: origin.request), of: record.number, record.key, record.suffix,
                in: &txn)
        }
        try movePrimary(record, to: .primary(replicas, former: former), in: &txn)
        return .secret(arn(record))
    }

    /// Stores a change of the primary's region. Also touches the secret, which invalidates cached data about it, and
    /// stops its rotation.
    mutating func movePrimary(_ found: SecretRecord, to replication: SecretReplication, in txn: inout WriteTransaction)
        throws
    {
        var record = found
        let place = SecretSortKeys(record)
        record.touch(at: mutation.at)
        try stopRotation(of: record, in: &txn)
        try save(&record, replacing: place, in: &txn)
        try save(replication, of: record.number, record.key, record.suffix, in: &txn)
    }

    /// Handles a replica that took over while this region was lost. The local secret stays unchanged and read-only
    /// until the operator decides.
    mutating func markSuperseded(
        _ record: SecretRecord, by successor: SecretReplication.Replica, promotion: UInt32,
        in txn: inout WriteTransaction
    ) throws {
        for replica in try store.replication(of: record.number, in: txn)?.replicas ?? [] {
            try delete(
                tables.deliveries, key: StateKeys.delivery(to: replica.region, secret: record.number).span.bytes,
                in: &txn)
        }
        try movePrimary(record, to: .superseded(by: successor, promotion: promotion), in: &txn)
    }

    mutating func rejoin(_ region: String, as plan: Digest, keepingHistory: Bool, in txn: inout WriteTransaction) throws
        -> Outcome
    {
        guard try store.rejoinDigest(region, keepsHistory: keepingHistory, in: txn) == plan else {
            throw StoreFailure.accessChanged
        }
        return try rejoin(region, keepingHistory: keepingHistory, in: &txn)
    }

    mutating func rejoin(_ region: String, keepingHistory: Bool, in txn: inout WriteTransaction) throws -> Outcome {
        _ = try self.region(region, in: txn)
        for row in try replicationRows(in: txn, where: { $0.successor?.region == region }) {
            // A request index of 0 marks a replica that has not yet received a delivery from its new primary.
            let origin = SecretReplication.Origin(
                region: region, request: 0, promotion: row.replication.promotion,
                historyThrough: keepingHistory ? lastValueNumber : nil)
            try save(.replica(origin), of: row.number, row.key, row.suffix, in: &txn)
            try enqueueDelivery(region, .wanted, of: row.number, row.key, row.suffix, in: &txn)
        }
        try rejoinAccounts(region, in: &txn)
        return .done
    }

    // MARK: Changes

    /// Queues a delivery for every region that has a replica. The caller must have loaded `record.replication`.
    mutating func enqueueForReplicas(of record: SecretRecord, in txn: inout WriteTransaction) throws {
        guard let replicas = record.replication?.replicas else { return }
        try enqueueDeliveries(replicas, of: record, in: &txn)
    }

    private mutating func enqueueDeliveries(
        _ replicas: [SecretReplication.Replica], of record: SecretRecord, in txn: inout WriteTransaction
    ) throws {
        for replica in replicas { try enqueueDelivery(replica, of: record.number, record.key, record.suffix, in: &txn) }
    }

    mutating func enqueueDelivery(
        _ replica: SecretReplication.Replica, of number: UInt64, _ key: SecretKey, _ suffix: ARNSuffix,
        in txn: inout WriteTransaction
    ) throws {
        let known = try store.deliveryRow(to: replica.region, number, in: txn)
        let kind =
            valuesThrough(of: replica, pending: known).map { DeliveryRow.Kind.behind(valuesThrough: $0) } ?? .changed
        let row = DeliveryRow(
            position: index, since: known?.changedSince ?? mutation.at, key: key, suffix: suffix, kind: kind)
        try save(row, to: replica.region, of: number, in: &txn)
    }

    /// Returns the replica's entry with `valuesThrough` brought up to date. Call this before the replica stops being in
    /// sync.
    func withDeliveredValues(
        _ replica: SecretReplication.Replica, of number: UInt64, in txn: borrowing WriteTransaction
    ) throws -> SecretReplication.Replica {
        var new = replica
        new.valuesThrough =
            valuesThrough(of: replica, pending: try store.deliveryRow(to: replica.region, number, in: txn))
            ?? replica.valuesThrough
        return new
    }

    /// The highest value number that an in-sync replica has; nil if the replica's own `valuesThrough` applies.
    private func valuesThrough(of replica: SecretReplication.Replica, pending row: DeliveryRow?) -> UInt64? {
        guard mutation.level >= .v0_6, replica.status == .inSync else { return nil }
        guard let row else { return lastValueNumber }
        if case .behind(let number) = row.kind { return number }
        return nil
    }

    mutating func enqueueDelivery(
        _ region: String, _ kind: DeliveryRow.Kind, of number: UInt64, _ key: SecretKey, _ suffix: ARNSuffix,
        in txn: inout WriteTransaction
    ) throws {
        let since = try store.deliveryRow(to: region, number, in: txn)?.changedSince ?? mutation.at
        try save(
            DeliveryRow(position: index, since: since, key: key, suffix: suffix, kind: kind), to: region, of: number,
            in: &txn)
    }

    mutating func save(_ row: DeliveryRow, to region: String, of number: UInt64, in txn: inout WriteTransaction) throws
    {
        try put(
            tables.deliveries, key: StateKeys.delivery(to: region, secret: number).span.bytes,
            value: row.encode().span.bytes, in: &txn)
    }

    mutating func save(
        _ replication: SecretReplication, of number: UInt64, _ key: SecretKey, _ suffix: ARNSuffix,
        in txn: inout WriteTransaction
    ) throws {
        let row = ReplicationRow(key: key, suffix: suffix, replication: replication).encode()
        try seal(tables.replication, key: StateKeys.number(number).span.bytes, plaintext: row.span.bytes, in: &txn)
    }
}
