internal import ByteCodec
package import LMDB
package import Secrets
package import State

/// Keeps a secret's cross-region and cross-account replicas in sync with the secret.
package struct ReplicasSecretObserver: SecretObserver {
    package init() {}

    package func attach(
        to record: inout SecretRecord, in transition: inout Transition, _ txn: borrowing WriteTransaction
    ) throws {
        let store = transition.store
        if let replication = try store.replicas.replication(
            of: record.number, in: txn, opening: &transition.buffers.decryptedRecord)
        {
            record.replication = replication
        }
        if let link = try store.accountReplicas.accountLink(of: record, in: txn) {
            record.annexes[AccountLink.self] = link
        }
    }

    package func checkCreation(of record: SecretRecord, in transition: Transition, _ txn: borrowing WriteTransaction)
        throws
    {
        try transition.checkNameNotTakenOver(record.localResource.id, in: txn)
        try transition.checkCreatable(record.localResource.id, in: txn)
    }

    package func checkChange(of record: SecretRecord, in transition: Transition, _ txn: borrowing WriteTransaction)
        throws
    {
        guard !record.annexes.isEmpty else { return }
        try transition.checkWritable(record.number, record.replication, in: txn)
        if let link = record.annexes[AccountLink.self] {
            try transition.checkLinkAllowsMutation(link, of: record, in: txn)
        }
    }

    /// A secret can be deleted only after its requested replicas are removed (behaviour 3.10).
    package func checkDeletion(of record: SecretRecord, in transition: Transition) throws(StoreFailure) {
        guard let replicas = record.replication?.requestedReplicas, !replicas.isEmpty else { return }
        throw .region(.hasReplicas(transition.arn(record), regions: replicas.map(\.region)))
    }

    package func apply(_ move: UpdateSecretVersionStage, in transition: inout Transition, _ txn: inout WriteTransaction)
        -> Outcome?
    { nil }

    package func adjustPendingLabel(
        of record: inout SecretRecord, formerHolder: VersionID, in transition: Transition,
        _ txn: borrowing WriteTransaction
    ) {}

    package func didCreate(_ record: SecretRecord, in transition: inout Transition, _ txn: inout WriteTransaction)
        throws
    {
        try transition.enroll(record.localResource, in: &txn)
    }

    package func didChange(_ record: SecretRecord, in transition: inout Transition, _ txn: inout WriteTransaction)
        throws
    {
        if record.annexes.areAttached, record.annexes.isEmpty { return }
        try transition.enqueueForReplicas(of: record, in: &txn)
        guard !record.annexes.areAttached || record.annexes[AccountLink.self] != nil else { return }
        try transition.enqueueForAccountReplica(of: record, in: &txn)
    }

    package func wasRead(
        _ record: SecretRecord, on day: UTCDay, in transition: inout Transition, _ txn: inout WriteTransaction
    ) throws {
        try transition.notifyPrimary(ofReadOf: record, on: day, in: &txn)
    }

    package func didRemove(_ record: SecretRecord, in transition: inout Transition, _ txn: inout WriteTransaction)
        throws
    {
        try transition.saveTombstone(of: record.localResource, in: &txn)
        try transition.removeReplication(of: record.localResource, in: &txn)
        try transition.removeLink(record, in: &txn)
    }

    package func purge(_ secret: SecretReference, in transition: inout Transition, _ txn: inout WriteTransaction) throws
    {
        try transition.purgeReplaced(secret, in: &txn)
        try transition.retainReplicaIfDue(secret, in: &txn)
    }

    package func attachVisibleState(
        _ record: inout SecretRecord, isListed: Bool, in store: StateStore, _ txn: borrowing ReadTransaction
    ) throws {
        record.replication =
            try isListed
            ? store.replicas.replication(of: record.number, in: txn)
            : store.replicas.replicationWithPendingTimes(of: record.number, in: txn)
    }

    package func primary(
        of record: SecretRecord, in store: StateStore, _ txn: borrowing some Transaction & ~Copyable
    ) throws -> RemotePrimary? {
        guard let replication = try store.replicas.replication(of: record.number, in: txn) else { return nil }
        return replication.primaryRegion.map { RemotePrimary(region: $0, isRuleReplica: replication.isRuleReplica) }
    }

    package func addPolicyAttributes(
        _ attributes: inout SecretAccessAttributes, of record: SecretRecord, in store: StateStore,
        _ txn: borrowing some Transaction & ~Copyable
    ) {}

    package func dueDeletions(
        after start: Timestamp?, by time: Timestamp, limit: Int, in store: StateStore, _ txn: borrowing ReadTransaction
    ) throws -> [SecretARN] {
        try store.replicas.expiredReplacedSecrets(after: start, by: time, limit: limit, in: txn)
    }
}

extension SecretReplication: SecretAnnex {
    package var readOnlyReason: (region: String, refusal: StoreFailure)? {
        primaryRegion.map { ($0, .region(.isReplica)) }
    }
}

extension AccountLink: SecretAnnex {
    package var readOnlyReason: (region: String, refusal: StoreFailure)? { nil }
}

extension SecretRecord {
    /// The secret's replication state. Nil if the secret was never replicated, or if the state was not loaded.
    package var replication: SecretReplication? {
        get { annexes[SecretReplication.self] }
        set { annexes[SecretReplication.self] = newValue }
    }
}
