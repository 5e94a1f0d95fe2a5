internal import ByteCodec
package import KMS
package import Keyring
package import LMDB
package import State

/// Rules for the KMS key that a secret is encrypted under.
extension Transition {
    /// Resolves the `KmsKeyId` that the secret has just been given, and sets ``SecretRecord/hasOwnKey``.
    package func resolveKey(of record: inout SecretRecord, in txn: borrowing WriteTransaction) throws {
        record.hasOwnKey = false
        guard let id = try configuredKeyID(of: record, in: txn), !id.isDefault else { return }
        record.hasOwnKey = try store.kms.key(id, in: txn) != nil
    }

    /// Refuses a value that was encrypted under a different key than the secret has now.
    func checkKey(_ keyReference: String, isOf record: borrowing SecretRecord, in txn: borrowing WriteTransaction)
        throws
    {
        if record.hasOwnKey, let name = record.kmsKeyID, KeyGeneration.isKey(of: keyReference, namedBy: name) { return }
        let usedKeyID = KeyGeneration(reference: keyReference)?.key
        guard record.hasOwnKey == (usedKeyID != nil) else { throw StoreFailure.accessChanged }
        if let usedKeyID, try configuredKeyID(of: record, in: txn) != usedKeyID { throw StoreFailure.accessChanged }
    }

    /// A request that names its own key is not accepted as a retry of a version under another KMS key. Otherwise a
    /// caller could test guesses at a value whose key it may not use.
    func checkRetryUsesSameKey(_ newVersion: NewVersion?, of record: SecretRecord, in txn: borrowing WriteTransaction)
        throws
    {
        guard let newVersion, let existingVersion = record.version(newVersion.id),
            let value = try store.secrets.encryptedValue(of: existingVersion, in: txn),
            let key = KeyGeneration(reference: value.keyReference)?.key,
            key != KeyGeneration(reference: newVersion.value.keyReference)?.key
        else { return }
        throw StoreFailure.tokenAlreadyUsed(newVersion.id, arn(record))
    }

    private func configuredKeyID(of record: borrowing SecretRecord, in txn: borrowing WriteTransaction) throws -> KeyID?
    {
        guard let text = record.kmsKeyID, let name = try? KeyName(text, for: record.account, in: store.scope) else {
            return nil
        }
        return try store.kms.keyID(name, in: txn)
    }

    mutating func changeSecretKey(_ command: ChangeSecretKey, in txn: inout WriteTransaction) throws -> Outcome {
        var record = try requireLiveSecret(command.update.secret, with: command.update.version?.id, in: txn)
        try checkRetryUsesSameKey(command.update.version, of: record, in: txn)
        if let outcome = try outcomeOfRepeatedUpdate(command.update, record) { return outcome }
        record.kmsKeyID = command.update.kmsKeyID?.nonEmpty
        try resolveKey(of: &record, in: txn)
        guard record.hasOwnKey || DefaultKey.isIdentified(by: record.kmsKeyID),
            command.expectedChangedAt ?? record.changedAt == record.changedAt
        else {
            throw StoreFailure.accessChanged
        }
        var rewrappedVersions: [(SecretVersion, ChangeSecretKey.RewrappedKey)] = []
        for rewrappedKey in command.rewrappedKeys {
            try checkKey(rewrappedKey.keyReference, isOf: record, in: txn)
            guard let versionIndex = record.versions.firstIndex(where: { $0.id == rewrappedKey.version }) else {
                throw StoreFailure.accessChanged
            }
            record.versions[versionIndex].kmsKeyID = nil
            rewrappedVersions.append((record.versions[versionIndex], rewrappedKey))
        }
        let outcome = try update(record, by: command.update, in: &txn)
        for (version, rewrappedKey) in rewrappedVersions { try replaceDataKey(rewrappedKey, of: version, in: &txn) }
        return outcome
    }

    private mutating func replaceDataKey(
        _ rewrappedKey: ChangeSecretKey.RewrappedKey, of version: SecretVersion, in txn: inout WriteTransaction
    ) throws {
        guard var value = try store.secrets.encryptedValue(of: version, in: txn) else { return }
        value.keyReference = rewrappedKey.keyReference
        value.wrappedDataKey = rewrappedKey.wrappedDataKey[...]
        try replaceValue(of: version, by: value, in: &txn)
    }
}

extension SecretQueries {
    /// Returns the key that a version is encrypted under; nil for the default key, and for a version that no longer
    /// exists.
    package func keyID(of version: SecretVersion) throws -> KeyID? {
        try store.environment.read { txn in
            try encryptedValue(of: version, in: txn).flatMap { KeyGeneration(reference: $0.keyReference)?.key }
        }
    }

    package func encryptedValue(of version: SecretVersion, in txn: borrowing some Transaction & ~Copyable) throws
        -> EncryptedValue?
    {
        guard let row = try store.tables.values.raw.get(StateKeys.number(version.valueNumber).span.bytes, in: txn)
        else {
            return nil
        }
        return try store.decode(store.tables.values) { try ValueRow.value(decoding: row) }
    }
}
