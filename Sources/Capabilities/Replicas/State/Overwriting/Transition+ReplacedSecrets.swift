import ByteCodec
import Keyring
import LMDB
import Secrets
import State

/// Retains, restores and purges secrets that another region has overwritten or removed.
extension Transition {
    /// Frees the secret's name, keeps the secret as a ``ReplacedSecret``, and ends its rotation.
    ///
    /// - Parameter mayBeLastCopy: Whether the primary may never have had these versions, or may have lost them in a
    ///   restore. A rule's replica then gets the full recovery window.
    mutating func retainReplacedSecret(
        _ record: SecretRecord, replacedBy region: String, mayBeLastCopy: Bool = false, in txn: inout WriteTransaction
    ) throws {
        let policy = try store.secrets.accessAttributes(of: record, in: txn).policy
        var replaced = ReplacedSecret(record: record, policy: policy, region: region, replacedAt: mutation.at)
        if mutation.level >= .v0_10 {
            replaced.recoveryWindowEnd = try recoveryWindowEnd(of: replaced, mayBeLastCopy: mayBeLastCopy, in: txn)
        }
        try remove(record, keepingVersions: true, in: &txn)
        try save(replaced, in: &txn)
    }

    /// Keeps versions that a replica cannot hold any more as a ``ReplacedSecret`` of their own. The newest is current.
    mutating func retainReplacedVersions(
        _ versions: [SecretVersion], of replica: SecretRecord, in txn: inout WriteTransaction
    ) throws {
        guard !versions.isEmpty else { return }
        var record = replica
        record.number = takeResourceNumber()
        record.others = .separateRows(VersionIndex())
        record.versions = versions.sorted { $0.valueNumber < $1.valueNumber }
        for position in versions.indices { record.versions[position].labels = [] }
        record.versions[versions.count - 1].labels = [.current]
        try saveVersions(of: &record, in: &txn)
        let replaced = ReplacedSecret(
            record: record, policy: try store.secrets.accessAttributes(of: replica, in: txn).policy,
            region: try store.replicas.replication(of: replica.number, in: txn)?.primaryRegion ?? store.scope.region,
            replacedAt: mutation.at,
            recoveryWindowEnd: mutation.latestTime.adding(days: ReplacedSecret.recoveryWindowDays))
        try save(replaced, in: &txn)
    }

    private mutating func save(_ replaced: ReplacedSecret, in txn: inout WriteTransaction) throws {
        let record = replaced.record
        try put(replaced, at: replaced.key, in: &txn)
        if let indexKey = replaced.indexKey {
            try put(ReplacedSecretIndexEntry(target: replaced.key), at: indexKey, in: &txn)
        }
        auditSecretEvent(ReplicasAuditAction.secretReplaced, on: arn(record), ["region": replaced.region])
        do {
            // Rewraps the data keys now, because a running cluster key rotation that has swept the table `regions` but
            // not yet `secrets` would miss this secret.
            _ = try rewrapDataKeys(of: record, in: &txn)
        } catch is KeyringError {
            // Ignored, because the key rotation itself stops at a value that cannot be decrypted, and reports it.
        }
    }

    /// A scheduled deletion does not shorten the window of a replica, since this region may have missed a RestoreSecret.
    private func recoveryWindowEnd(of replaced: ReplacedSecret, mayBeLastCopy: Bool, in txn: borrowing WriteTransaction)
        throws -> Timestamp
    {
        guard let replication = try store.replicas.replication(of: replaced.record.number, in: txn),
            replication.primaryRegion != nil
        else { return replaced.deletionDate }
        let usesStandbyWindow =
            try !mayBeLastCopy && replication.retainedUpToValueNumber == nil
            && isCoveredByStandbyRule(replaced.record, replication, in: txn)
        return mutation.latestTime.adding(
            days: usesStandbyWindow ? ReplacedSecret.standbyRecoveryWindowDays : ReplacedSecret.recoveryWindowDays)
    }

    /// Retains a replica whose scheduled deletion is due by this region's clock, instead of letting it be destroyed.
    mutating func retainReplicaIfDue(_ secret: SecretReference, in txn: inout WriteTransaction) throws {
        guard mutation.level >= .v0_10, let record = try find(secret, in: txn), let deletion = record.deletion,
            deletion.date <= mutation.at,
            let region = try store.replicas.replication(of: record.number, in: txn)?.primaryRegion
        else { return }
        try retainReplacedSecret(record, replacedBy: region, in: &txn)
    }

    /// Restores a replaced secret. If several have the same ARN, restores the newest.
    mutating func restoreReplaced(_ secret: SecretReference, in txn: inout WriteTransaction) throws -> Outcome {
        // Replaced versions have a higher number than the secret that they were part of.
        func order(_ record: SecretRecord) -> (UInt64, UInt64) {
            (mutation.level >= .v0_11 ? record.versions.last?.valueNumber ?? .max : 0, record.number)
        }
        let newestMatch = try store.replicas.replacedSecrets(secret, of: mutation.account, in: txn).max {
            order($0.record) < order($1.record)
        }
        guard let newestMatch else { throw StoreFailure.secretNotFound }
        guard try find(secret.name, in: txn) == nil else { throw StoreFailure.secretAlreadyExists(secret.name) }
        try checkCreatable(newestMatch.record.localResource.id, in: txn)
        try deleteRows(of: newestMatch, in: &txn)
        var record = newestMatch.record
        record.deletion = nil
        record.areValuesWithheld = false
        record.touch(by: mutation)
        _ = try setPolicy(newestMatch.policy, of: record.number, in: &txn)
        try save(&record, replacing: nil, in: &txn)
        try enroll(record.localResource, in: &txn)
        return .secret(arn(record))
    }

    /// Destroys the replaced secret with that ARN, if its recovery window has ended.
    mutating func purgeReplaced(_ secret: SecretReference, in txn: inout WriteTransaction) throws {
        guard
            let expiredSecret = try store.replicas.replacedSecrets(
                secret, of: mutation.account, expiredBy: mutation.at, in: txn
            )
            .first
        else { return }
        var record = expiredSecret.record
        try store.secrets.loadVersions(into: &record, in: txn)
        for version in record.versions { try remove(version, in: &txn) }
        try deleteRows(of: expiredSecret, in: &txn)
        auditSecretEvent(SecretsAuditAction.endSecretVersionDelete, on: arn(record))
    }

    private mutating func deleteRows(of replaced: ReplacedSecret, in txn: inout WriteTransaction) throws {
        try delete(replaced.key, in: &txn)
        if let indexKey = replaced.indexKey { try delete(indexKey, in: &txn) }
    }
}
