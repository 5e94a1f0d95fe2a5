package import LMDB
package import State

/// DeleteSecret, RestoreSecret, and the removal of secrets whose window has passed.
extension Transition {
    /// A secret that is scheduled already gets a new window (reference, section 3.10). In release 0.1 this was refused.
    mutating func scheduleDeletion(of secret: SecretReference, days: Int, in txn: inout WriteTransaction) throws -> Outcome {
        var record = try requireSecret(secret, in: txn)
        guard record.deletion == nil || mutation.level >= .v0_2 else { throw StoreFailure.secretAlreadyScheduledForDeletion }
        try checkDeletion(of: record)
        let place = SecretSortKeys(record)
        let deletion = SecretRecord.Deletion(requestedAt: mutation.at, date: mutation.latestTime.adding(days: days))
        record.deletion = deletion
        record.touch(by: mutation)
        try save(&record, replacing: place, in: &txn)
        return .deletion(arn(record), deletionDate: deletion.date)
    }

    /// Succeeds also for a secret that is not there any more: AWS answers as if it had existed (reference, 3.10).
    mutating func deleteImmediately(_ secret: SecretReference, in txn: inout WriteTransaction) throws -> Outcome {
        if let record = try findSecretForChange(secret, in: txn) {
            try checkDeletion(of: record)
            try remove(record, in: &txn)
        }
        return .deletion(store.scope.arn(account: mutation.account, secret), deletionDate: mutation.at)
    }

    private func checkDeletion(of record: SecretRecord) throws(StoreFailure) {
        for follower in store.secrets.observers { try follower.checkDeletion(of: record, in: self) }
    }

    /// Succeeds also for a secret that is not scheduled, whose `LastChangedDate` moves all the same (reference, section 3.11). In
    /// release 0.1 it did not.
    package mutating func restoreSecret(_ secret: SecretReference, in txn: inout WriteTransaction) throws -> Outcome {
        var record = try requireSecret(secret, in: txn)
        guard record.deletion != nil || mutation.level >= .v0_2 else { return .secret(arn(record)) }
        let place = SecretSortKeys(record)
        record.deletion = nil
        record.touch(by: mutation)
        try save(&record, replacing: place, in: &txn)
        return .secret(arn(record))
    }

    /// Checks again: the secret may have been restored, or its deletion put off, since the proposer looked.
    mutating func purgeDeletedSecret(_ secret: SecretReference, in txn: inout WriteTransaction) throws -> Outcome {
        try pruneExpiredTombstones(in: &txn)
        for follower in store.secrets.observers { try follower.purge(secret, in: &self, &txn) }
        guard let record = try find(secret, in: txn), let deletion = record.deletion, deletion.date <= mutation.at else { return .done }
        auditSecretEvent(SecretsAuditAction.endSecretVersionDelete, on: arn(record))
        try remove(record, in: &txn)
        return .done
    }
}
