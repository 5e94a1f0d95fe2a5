internal import ByteCodec
package import LMDB
package import Secrets
package import State

/// Keeps the replicas of a secret, in other regions and in another account, in line with the secret.
package struct ReplicasFollower: SecretFollower {
    package init() {}

    package func attach(to record: inout SecretRecord, in transition: inout Transition, _ txn: borrowing WriteTransaction) throws {
        let store = transition.store
        if let replication = try store.replication(of: record.number, in: txn, opening: &transition.memory.opened) {
            record.replication = replication
        }
        if let link = try store.accountLink(of: record, in: txn) { record.annexes[AccountLink.self] = link }
    }

    package func checkChange(of record: SecretRecord, in transition: Transition, _ txn: borrowing WriteTransaction) throws {
        guard !record.annexes.isEmpty else { return }
        if let refusal = record.refusalOfChanges { throw refusal }
        if let link = record.annexes[AccountLink.self] { try transition.check(link, of: record, in: txn) }
    }

    /// The replicas go first (reference, section 3.10).
    package func checkDeletion(of record: SecretRecord, in transition: Transition) throws(StoreFailure) {
        guard let replicas = record.replication?.replicas, !replicas.isEmpty else { return }
        throw .region(.hasReplicas(transition.arn(record), regions: replicas.map(\.region)))
    }

    package func apply(_ move: UpdateSecretVersionStage, in transition: inout Transition, _ txn: inout WriteTransaction) -> Outcome? { nil }

    package func changed(_ record: SecretRecord, in transition: inout Transition, _ txn: inout WriteTransaction) throws {
        if record.annexes.areAttached, record.annexes.isEmpty { return }
        try transition.tellReplicas(of: record, in: &txn)
        guard !record.annexes.areAttached || record.annexes[AccountLink.self] != nil else { return }
        try transition.tellAccountReplica(of: record, in: &txn)
    }

    package func wasRead(_ record: SecretRecord, on day: UTCDay, in transition: inout Transition, _ txn: inout WriteTransaction) throws {
        try transition.tellPrimary(ofReadOf: record, on: day, in: &txn)
    }

    package func removed(_ record: SecretRecord, in transition: inout Transition, _ txn: inout WriteTransaction) throws {
        try transition.delete(transition.tables.replication, key: StateKeys.number(record.number).span.bytes, in: &txn)
        try transition.unlink(record, in: &txn)
    }

    package func purge(_ secret: SecretReference, in transition: inout Transition, _ txn: inout WriteTransaction) throws {
        try transition.purgeReplaced(secret, in: &txn)
    }

    package func show(_ record: inout SecretRecord, isListed: Bool, in store: StateStore, _ txn: borrowing ReadTransaction) throws {
        record.replication = try isListed ? store.replication(of: record.number, in: txn) : store.shownReplication(of: record.number, in: txn)
    }

    package func primaryRegion(of record: SecretRecord, in store: StateStore, _ txn: borrowing some Transaction & ~Copyable) throws -> String? {
        try store.replication(of: record.number, in: txn)?.primaryRegion
    }

    package func complete(
        _ protection: inout SecretProtection, of record: SecretRecord, in store: StateStore, _ txn: borrowing some Transaction & ~Copyable
    ) {}

    package func dueDeletions(
        after start: Timestamp?, by time: Timestamp, limit: Int, in store: StateStore, _ txn: borrowing ReadTransaction
    ) throws -> [SecretARN] {
        try store.dueReplacedSecrets(after: start, by: time, limit: limit, in: txn)
    }
}

extension SecretReplication: SecretAnnex {
    package var readOnly: (region: String, refusal: StoreFailure)? { primaryRegion.map { ($0, .region(.isReplica)) } }
}

extension AccountLink: SecretAnnex {
    var readOnly: (region: String, refusal: StoreFailure)? { nil }
}

extension SecretRecord {
    /// Where else the secret is: nil if it never was anywhere else, and where nobody has asked.
    package var replication: SecretReplication? {
        get { annexes[SecretReplication.self] }
        set { annexes[SecretReplication.self] = newValue }
    }
}
