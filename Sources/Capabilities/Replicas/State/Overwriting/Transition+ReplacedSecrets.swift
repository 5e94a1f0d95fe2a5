import ByteCodec
import Keyring
import LMDB
import Secrets
import State

/// Retains, restores and purges secrets that another region has overwritten or removed.
extension Transition {
    /// Frees the secret's name, keeps the secret as a ``ReplacedSecret``, and ends its rotation.
    mutating func retainReplacedSecret(
        _ record: SecretRecord, replacedBy region: String, in txn: inout WriteTransaction
    ) throws {
        let policy = try store.accessAttributes(of: record, in: txn).policy
        let replaced = ReplacedSecret(record: record, policy: policy, region: region, replacedAt: mutation.at)
        try remove(record, keepingVersions: true, in: &txn)
        let key = replaced.key
        try seal(tables.regions, key: key.span.bytes, in: &txn) { replaced.encode(to: &$0) }
        auditSecretEvent(ReplicasAuditAction.secretReplaced, on: arn(record), ["region": region])
        do {
            // Rewraps the data keys now, because a running cluster key rotation that has swept the table `regions` but
            // not yet `secrets` would miss this secret.
            _ = try rewrapDataKeys(of: record, in: &txn)
        } catch is KeyringError {
            // Ignored, because the key rotation itself stops at a value that cannot be decrypted, and reports it.
        }
    }

    /// Restores a replaced secret. If several have the same ARN, restores the newest.
    mutating func restoreReplaced(_ secret: SecretReference, in txn: inout WriteTransaction) throws -> Outcome {
        let account = mutation.account
        var newestMatch: ReplacedSecret?
        try store.forEachReplacedSecret(in: txn) { replaced in
            let record = replaced.record
            if record.account == account, record.reference == secret, record.number > newestMatch?.record.number ?? 0 {
                newestMatch = replaced
            }
            return .continue
        }
        guard let newestMatch else { throw StoreFailure.secretNotFound }
        guard try find(secret.name, in: txn) == nil else { throw StoreFailure.secretAlreadyExists(secret.name) }
        let key = newestMatch.key
        try delete(tables.regions, key: key.span.bytes, in: &txn)
        var record = newestMatch.record
        record.deletion = nil
        record.areValuesWithheld = false
        record.touch(at: mutation.at)
        _ = try setPolicy(newestMatch.policy, of: record.number, in: &txn)
        try save(&record, replacing: nil, in: &txn)
        try enroll(record.localResource, in: &txn)
        return .secret(arn(record))
    }

    /// Destroys the replaced secret with that ARN, if its recovery window has ended.
    mutating func purgeReplaced(_ secret: SecretReference, in txn: inout WriteTransaction) throws {
        let account = mutation.account
        let now = mutation.at
        var expiredSecret: ReplacedSecret?
        try store.forEachReplacedSecret(in: txn) { replaced in
            guard replaced.deletionDate <= now else { return .stop }
            if replaced.record.account == account, replaced.record.reference == secret { expiredSecret = replaced }
            return expiredSecret == nil ? .continue : .stop
        }
        guard let expiredSecret else { return }
        var record = expiredSecret.record
        try store.loadVersions(into: &record, in: txn)
        for version in record.versions { try remove(version, in: &txn) }
        let key = expiredSecret.key
        try delete(tables.regions, key: key.span.bytes, in: &txn)
        auditSecretEvent(SecretsAuditAction.endSecretVersionDelete, on: arn(record))
    }
}
