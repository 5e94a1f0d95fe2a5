package import KMS
package import Keyring
internal import LMDB
package import State

/// The settings of a secret that decide who can read it.
package struct SecretProtection: Sendable {
    package var policy: String?
    package var tags: [Tag]
    /// Nil for the default key.
    package var kmsKeyID: String?
}

extension WholeSecret {
    package var protection: SecretProtection {
        SecretProtection(policy: policy, tags: record.tags ?? [], kmsKeyID: record.hasOwnKey ? record.kmsKeyID : nil)
    }

    /// The KMS key of the current version; nil for the default key, or a deleted one.
    package var currentKey: KeyID? { record.version(labelled: .current).flatMap { material(of: $0.id)?.keyID } }

    /// The KMS keys of the labelled versions.
    package var labelledKeys: [KeyID] { record.versions.filter(\.isLabelled).compactMap { material(of: $0.id)?.keyID } }
}

extension KeyMaterial {
    package var keyID: KeyID? { KeyGeneration(reference: reference)?.key }
}

extension SecretQueries {
    /// Returns the protection that a secret had when it was last deleted; nil if its tombstone has expired.
    package func protectionAtDeletion(of secret: WholeSecret) throws -> SecretProtection? {
        var protection: SecretProtection?
        try store.environment.read { txn in
            try store.forEachRemoved(ChangedSecret.self, of: secret.arn.account, in: txn) { _, removed in
                let current = removed.versions.first { $0.labels.contains(.current) }
                // A restore that was rolled back before its first value may not have set the policy.
                guard removed.arn == secret.arn, current != nil || secret.record.versions.isEmpty else {
                    return .continue
                }
                let key = current.flatMap { KeyGeneration(reference: $0.keyReference) }?.key
                // A tombstone has the keys of its versions, but not the name that the secret used for its key.
                let isSameKey = current == nil || key == secret.currentKey
                protection = SecretProtection(
                    policy: removed.accessAttributes.policy, tags: removed.accessAttributes.tags,
                    kmsKeyID: isSameKey ? secret.protection.kmsKeyID : key?.arn(in: store.scope))
                return .continue
            }
        }
        return protection
    }
}
