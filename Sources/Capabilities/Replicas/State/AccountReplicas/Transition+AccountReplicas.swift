import ByteCodec
import LMDB
import Secrets
import State

/// Applies commands for cross-account replicas. Labelled versions, description and type follow the primary; name, key,
/// tags and policy are the replica's own.
extension Transition {
    mutating func execute(_ command: AccountReplicaCommand, in txn: inout WriteTransaction) throws -> Outcome {
        switch command {
        case .create(let secret, let primary): try create(secret, replicaOf: primary, in: &txn)
        case .promote(let secret): try promote(accountReplica: secret, in: &txn)
        case .associate(let secret, let replica, let role): try associate(secret, with: replica, role: role, in: &txn)
        case .disassociate(let secret, let replica): try disassociate(secret, from: replica, in: &txn)
        case .copy(let secret, let logIndex, let copy): try applyAccountCopy(copy, of: secret, at: logIndex, in: &txn)
        case .recordFailure(let secret, let logIndex, let result):
            try recordCopyFailure(secret, at: logIndex, result, in: &txn)
        }
    }

    private mutating func create(_ command: CreateSecret, replicaOf primary: SecretARN, in txn: inout WriteTransaction)
        throws -> Outcome
    {
        let outcome = try createSecret(command, in: &txn)
        if let record = try find(command.secret, in: txn) {
            try saveLink(record, .replica(of: primary, wasAssociated: false), in: &txn)
        }
        return outcome
    }

    private mutating func promote(accountReplica secret: SecretReference, in txn: inout WriteTransaction) throws
        -> Outcome
    {
        guard let record = try find(secret, in: txn) else { throw StoreFailure.secretNotFound }
        guard case .replica? = try store.accountReplicas.accountLink(of: record, in: txn) else {
            throw RegionFailure.notReplica.asFailure
        }
        try removeLink(record, in: &txn)
        return .secret(arn(record))
    }

    private mutating func associate(
        _ secret: SecretReference, with replicaARN: SecretARN, role: String?, in txn: inout WriteTransaction
    ) throws -> Outcome {
        let record = try requireLiveSecret(secret, in: txn)
        guard let replica = try store.accountReplicas.record(of: replicaARN, in: txn),
            case .replica(arn(record), _)? = try store.accountReplicas.accountLink(of: replica, in: txn)
        else {
            throw RegionFailure.notItsReplica.asFailure
        }
        if let pair = try store.accountReplicas.accountPair(of: record, in: txn), pair.association.replica != replicaARN
        {
            throw RegionFailure.secondAccountReplica.asFailure
        }
        try saveLink(replica, .replica(of: arn(record), wasAssociated: true), in: &txn)
        try saveLink(
            record, .primary(AccountLink.Association(replica: replicaARN, role: role, minimumLogIndex: index)), in: &txn
        )
        try enqueueForAccountReplica(of: record, in: &txn)
        auditSecretEvent(
            ReplicasAuditAction.acceptCrossAccountReplication, on: replicaARN, ["primary": arn(record).description])
        return .secret(arn(record))
    }

    private mutating func disassociate(
        _ secret: SecretReference, from replicaARN: SecretARN, in txn: inout WriteTransaction
    )
        throws -> Outcome
    {
        guard let record = try find(secret, in: txn) else { throw StoreFailure.secretNotFound }
        guard case .primary(let association)? = try store.accountReplicas.accountLink(of: record, in: txn),
            association.replica == replicaARN
        else {
            throw RegionFailure.notItsReplica.asFailure
        }
        try removeLink(record, in: &txn)
        return .secret(arn(record))
    }

    // MARK: Copies

    /// Returns the pair of the primary `secret`; nil if it has none, or if a copy read at `logIndex` is stale.
    private mutating func currentAccountPair(
        of secret: SecretReference, at logIndex: UInt64, in txn: borrowing WriteTransaction
    ) throws -> AccountPair? {
        guard let record = try find(secret, in: txn),
            let pair = try store.accountReplicas.accountPair(of: record, in: txn)
        else {
            return nil
        }
        return logIndex >= pair.association.minimumLogIndex ? pair : nil
    }

    private mutating func applyAccountCopy(
        _ copy: SecretCopy<ReplicaValue>, of secret: SecretReference, at logIndex: UInt64,
        in txn: inout WriteTransaction
    ) throws -> Outcome {
        guard let pair = try currentAccountPair(of: secret, at: logIndex, in: txn) else { return .done }
        var replica = pair.replica
        // Without its annexes, a change of the replica would not reach its own replica in a standby region.
        if mutation.level >= .v0_10 { try attachAnnexes(to: &replica, in: txn) }
        if case .values(let versions) = copy.change { _ = try addReplicaValues(versions, to: replica, in: &txn) }
        // A copy that cannot be applied stays pending.
        guard case .stored(let content) = copy.change,
            case .usable(let key) = try store.replicas.replicaKey(of: pair.replica, in: txn)
        else { return .done }
        try store.secrets.loadVersions(into: &replica, in: txn)
        guard try hasAllValues(content.versions, with: replica, under: key, in: txn) else { return .done }
        let original = replica
        replica.description = content.description
        replica.type = content.type
        try setVersions(of: &replica, to: content.versions, under: key, in: &txn)
        if replica != original {
            replica.touch(by: mutation)
            try save(&replica, replacing: SecretSortKeys(original), in: &txn)
        }
        if try store.replicas.deliveryRow(to: AccountLink.queueName, pair.primary.number, in: txn)?.logIndex == logIndex
        {
            try clearPendingCopy(pair, in: &txn)
        }
        try recordCopyResult(pair, at: logIndex, .done, in: &txn)
        return .done
    }

    private mutating func recordCopyFailure(
        _ secret: SecretReference, at logIndex: UInt64, _ result: DeliveryResult, in txn: inout WriteTransaction
    ) throws
        -> Outcome
    {
        if let pair = try currentAccountPair(of: secret, at: logIndex, in: txn),
            try store.replicas.deliveryRow(to: AccountLink.queueName, pair.primary.number, in: txn) != nil
        {
            try recordCopyResult(pair, at: logIndex, result, in: &txn)
        }
        return .done
    }

    private mutating func recordCopyResult(
        _ pair: AccountPair, at logIndex: UInt64, _ result: DeliveryResult, in txn: inout WriteTransaction
    ) throws {
        var association = pair.association
        association.minimumLogIndex = logIndex
        association.result = result
        try saveLink(pair.primary, .primary(association), in: &txn)
        // The result determines the `DeliveryGroup` of the pending row, so mark the row as changed.
        let deliveryKey = StateKeys.delivery(to: AccountLink.queueName, resource: pair.primary.number)
        tables.deliveries.changedRows.recordChange(deliveryKey.span.bytes, at: index)
        let primaryARN = arn(pair.primary)
        let error = result == .done ? nil : "\(result)"
        auditSecretEvent(
            ReplicasAuditAction.replicationSent, on: primaryARN,
            ["replica": association.replica.description, "role": association.role],
            error: error)
        auditSecretEvent(
            ReplicasAuditAction.replicationReceived, on: association.replica, ["primary": primaryARN.description],
            error: error)
    }

    // MARK: Hooks for other secret commands

    /// Refuses the mutation if the secret's link forbids it.
    func checkLinkAllowsMutation(_ link: AccountLink, of record: SecretRecord, in txn: borrowing WriteTransaction)
        throws
    {
        switch (link, mutation.command.value as? SecretCommand) {
        case (.primary, .deleteSecret?):
            if try store.accountReplicas.accountPair(of: record, in: txn) != nil {
                throw RegionFailure.hasAccountReplica.asFailure
            }
        case (.primary, _), (_, .tagResource?), (_, .untagResource?), (_, .putResourcePolicy?),
            (_, .deleteResourcePolicy?):
            break
        case (.replica, _): throw RegionFailure.isAccountReplica.asFailure
        }
    }

    /// Queues a copy to the replica, if the secret is the primary of a cross-account pair.
    mutating func enqueueForAccountReplica(of record: SecretRecord, in txn: inout WriteTransaction) throws {
        guard try store.accountReplicas.accountPair(of: record, in: txn)?.primary.number == record.number else {
            return
        }
        try enqueueDelivery(AccountLink.queueName, .changed, of: record.localResource, in: &txn)
    }

    /// Removes the secret's link, which detaches the other secret.
    mutating func removeLink(_ record: SecretRecord, in txn: inout WriteTransaction) throws {
        if let pair = try store.accountReplicas.accountPair(of: record, in: txn) {
            try clearPendingCopy(pair, in: &txn)
        }
        try delete(tables.regions, key: AccountLink.key(record.number).span.bytes, in: &txn)
    }

    private mutating func saveLink(_ record: SecretRecord, _ link: AccountLink, in txn: inout WriteTransaction) throws {
        try seal(tables.regions, key: AccountLink.key(record.number).span.bytes, in: &txn, link.write)
    }

    private mutating func clearPendingCopy(_ pair: AccountPair, in txn: inout WriteTransaction) throws {
        try delete(DeliveryRow.key(to: AccountLink.queueName, resource: pair.primary.number), in: &txn)
    }
}
