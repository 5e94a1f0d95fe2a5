import ByteCodec
import KMS
import Keyring
import LMDB
package import Secrets
package import State

/// A primary and a replica in different accounts whose links point at each other.
struct AccountPair {
    var primary: SecretRecord
    var replica: SecretRecord
    var association: AccountLink.Association
}

/// A change that still has to be copied to a replica in another account.
package struct PendingCopy: Sendable {
    package let primary: SecretRecord
    package let replica: SecretRecord
    package let role: String?
    package let delivery: PendingDelivery
    fileprivate let lastResult: DeliveryResult

    /// Returns the command that records a failed copy, or nil if that result is already stored.
    package func failureCommand(_ result: DeliveryResult) -> AccountReplicaCommand? {
        result == lastResult ? nil : .recordFailure(primary.reference, logIndex: delivery.logIndex, result)
    }
}

extension StateStore {
    package var accountReplicas: AccountReplicaQueries { AccountReplicaQueries(store: self) }
}

/// Reads the replicas of secrets in other accounts.
package struct AccountReplicaQueries: Sendable {
    package let store: StateStore

    /// Returns nil if the secret has no link to another account.
    package func accountReplication(of record: SecretRecord) throws -> AccountReplication? {
        try store.environment.read { txn in
            guard let link = try accountLink(of: record, in: txn) else { return nil }
            var replication =
                switch link {
                case .primary(let association):
                    AccountReplication(
                        isPrimary: true, linkedARN: link.linkedARN, role: association.role, status: .detached)
                case .replica(_, let wasAssociated):
                    AccountReplication(
                        isPrimary: false, linkedARN: link.linkedARN, status: wasAssociated ? .detached : .pending)
                }
            guard let pair = try accountPair(of: record, in: txn) else { return replication }
            let isPending =
                try store.replicas.deliveryRow(to: AccountLink.queueName, pair.primary.number, in: txn) != nil
            replication.status =
                pair.association.result != .done ? .failed(pair.association.result) : isPending ? .inProgress : .inSync
            replication.kmsKeyID = pair.replica.kmsKeyID
            return replication
        }
    }

    package func hasAccountReplicas() throws -> Bool {
        try store.environment.read { try !store.keys(AccountLink.all, limit: 1, in: $0).isEmpty }
    }

    /// - Parameter number: The secret number of the last primary that the previous call returned; 0 to start.
    package func pendingCopies(after number: UInt64, skipping backoff: DeliveryBackoff, limit: Int) throws
        -> [PendingCopy]
    {
        try store.environment.read { txn in
            var copies: [PendingCopy] = []
            try store.replicas.forEachDelivery(to: AccountLink.queueName, after: number, in: txn) { number, row in
                if backoff.isBackingOff(number, at: row.logIndex) { return .continue }
                guard let key = row.resource.secret?.key, let record = try store.secrets.record(key, in: txn),
                    let pair = try accountPair(of: record, in: txn)
                else {
                    throw StoreError.corrupted(table: store.tables.deliveries.name)
                }
                let copy = SecretCopy(
                    account: record.account, secret: record.reference, change: try pendingChange(for: pair, in: txn))
                copies.append(
                    PendingCopy(
                        primary: record, replica: pair.replica, role: pair.association.role,
                        delivery: PendingDelivery(
                            secretNumber: number, copy: copy, logIndex: row.logIndex, requestIndex: 0),
                        lastResult: pair.association.result
                    ))
                return copies.count < limit ? .continue : .stop
            }
            return copies
        }
    }

    /// Decrypts the values, and encrypts them for the replica.
    ///
    /// - Throws: ``DeliveryResult``, if one of the keys cannot be used.
    package func copyCommand(for pending: PendingCopy) throws -> AccountReplicaCommand {
        let material: KeyMaterial?
        do {
            material = try store.kms.material(ofKeyNamed: pending.replica.kmsKeyID, for: pending.replica.account)
        } catch let failure as KeyFailure {
            throw DeliveryResult(failure)
        }
        guard var copy = try? store.replicas.decryptDelivery(pending.delivery) else { throw DeliveryResult.unreadable }
        copy.account = pending.replica.account
        copy.secret = pending.replica.reference
        return .copy(
            pending.primary.reference, logIndex: pending.delivery.logIndex,
            store.replicas.encrypt(copy, under: material))
    }

    // MARK: Within a transaction

    private func pendingChange(for pair: AccountPair, in txn: borrowing ReadTransaction) throws
        -> SecretCopy<EncryptedValue>.Change
    {
        var content = try store.replicas.copyContent(of: pair.primary, in: txn) { _ in true }
        content.kmsKeyID = nil
        content.tags = nil
        content.policy = nil
        content.rotation = nil
        var replica = pair.replica
        try store.secrets.loadVersions(into: &replica, in: txn)
        if case .usable(let key) = try store.replicas.replicaKey(of: replica, in: txn) {
            for index in content.versions.indices
            where try store.replicas.matchingVersion(of: replica, sameAs: content.versions[index], under: key, in: txn)
                != nil
            {
                content.versions[index].value = nil
            }
        }
        let firstBatch = content.firstBatchOfValues
        return firstBatch.count < content.versions.count(where: { $0.value != nil })
            ? .values(firstBatch) : .stored(content)
    }

    func accountLink(of record: SecretRecord, in txn: borrowing some Transaction & ~Copyable) throws -> AccountLink? {
        guard let row = try store.open(store.tables.regions, key: AccountLink.key(record.number).span.bytes, in: txn)
        else {
            return nil
        }
        return try store.decode(store.tables.regions) { try AccountLink(decoding: row.span.bytes) }
    }

    /// - Parameter secret: Either the primary or the replica.
    func accountPair(of secret: SecretRecord, in txn: borrowing some Transaction & ~Copyable) throws -> AccountPair? {
        guard let link = try accountLink(of: secret, in: txn),
            let linkedRecord = try record(of: link.linkedARN, in: txn),
            let reverseLink = try accountLink(of: linkedRecord, in: txn),
            reverseLink.linkedARN == store.secrets.arn(of: secret)
        else { return nil }
        switch (link, reverseLink) {
        case (.primary(let association), .replica):
            return AccountPair(primary: secret, replica: linkedRecord, association: association)
        case (.replica, .primary(let association)):
            return AccountPair(primary: linkedRecord, replica: secret, association: association)
        case (.primary, .primary), (.replica, .replica): return nil
        }
    }

    func record(of arn: SecretARN, in txn: borrowing some Transaction & ~Copyable) throws -> SecretRecord? {
        try store.secrets.record(arn.secretKey, in: txn).flatMap { $0.suffix == arn.suffix ? $0 : nil }
    }
}
