package import KMS
import Keyring
package import LMDB
package import Secrets
package import State

/// The KMS key that must encrypt a replica's values, or the reason why it is unusable.
package enum ReplicaKey {
    /// A nil ID means the default key.
    case usable(KeyID?)
    case unusable(DeliveryResult)
}

extension ReplicaQueries {
    package func replicaKey(of record: SecretRecord, in txn: borrowing some Transaction & ~Copyable) throws
        -> ReplicaKey
    {
        try replicaKey(named: record.hasOwnKey ? record.kmsKeyID : nil, for: record.account, in: txn)
    }

    func replicaKey(named text: String?, for account: AccountID, in txn: borrowing some Transaction & ~Copyable) throws
        -> ReplicaKey
    {
        guard let text, !DefaultKey.isIdentified(by: text) else { return .usable(nil) }
        guard let id = try keyID(named: text, for: account, in: txn), let key = try store.kms.key(id, in: txn)
        else {
            return .unusable(.keyNotFound)
        }
        return key.failure(in: store.scope).map { .unusable(DeliveryResult($0)) } ?? .usable(id)
    }

    package func keyID(named text: String, for account: AccountID, in txn: borrowing some Transaction & ~Copyable)
        throws
        -> KeyID?
    {
        guard let name = try? KeyName(text, for: account, in: store.scope) else { return nil }
        return try store.kms.keyID(name, in: txn)
    }

    /// Returns the stored version that matches `copiedVersion`, provided that it is encrypted under `key`.
    package func matchingVersion<Value>(
        of record: SecretRecord, sameAs copiedVersion: SecretCopy<Value>.Version, under key: KeyID?,
        in txn: borrowing some Transaction & ~Copyable
    ) throws -> SecretVersion? {
        guard let version = record.version(copiedVersion.id), version.kind == copiedVersion.kind,
            version.createdAt == copiedVersion.createdAt
        else { return nil }
        return try store.secrets.encryptedValue(of: version, in: txn)?.isEncryptedUnder(key) == true ? version : nil
    }
}

extension EncryptedValue {
    func isEncryptedUnder(_ key: KeyID?) -> Bool { KeyGeneration(reference: keyReference)?.key == key }
}

extension SecretCopy.Content {
    /// Whether the receiver's existing secret keeps its own KMS key. A former primary may use a key that the region
    /// that took over does not know.
    var keepsExistingKey: Bool { kmsKeyID == nil && promotionEpoch > 0 && !isRuleReplica }
}

extension DeliveryResult {
    package init(_ failure: KeyFailure) {
        self =
            switch failure {
            case .notFound, .wrongUsage: .keyNotFound
            case .disabled: .keyDisabled
            case .pendingDeletion: .keyPendingDeletion
            }
    }

    /// Whether the change stays pending, because the key may become usable again or disk space may be freed.
    package var isRetryable: Bool {
        [.keyDisabled, .keyPendingDeletion, .unreadable, .keyDenied, .diskLow].contains(self)
    }

    /// Whether a key problem or low disk space keeps values from reaching the replica.
    package var blocksValues: Bool { isRetryable || self == .keyNotFound }
}
