import KMS
import Keyring
package import LMDB
package import State

/// CreateSecret, PutSecretValue, UpdateSecret.
extension Transition {
    package mutating func createSecret(_ command: CreateSecret, in txn: inout WriteTransaction) throws -> Outcome {
        if var existingRecord = try find(command.secret.name, in: txn) {
            if let newVersion = command.version {
                try store.secrets.load(newVersion.id, into: &existingRecord, in: txn)
            }
            return try outcomeOfRepeatedCreate(command, existingRecord, in: txn)
        }
        var record = SecretRecord(
            number: position.nextResourceNumber, account: mutation.account, name: command.secret.name,
            suffix: command.secret.suffix,
            createdAt: mutation.at, changedAt: mutation.at, lastAccessedDay: nil, deletion: nil,
            description: command.description?.nonEmpty,
            kmsKeyID: command.kmsKeyID?.nonEmpty, type: command.type?.nonEmpty, tags: nil, versions: [],
            others: try store.level(in: txn) >= .v0_3 ? .separateRows(VersionIndex()) : .inRecord([]))
        for observer in store.secrets.observers { try observer.checkCreation(of: record, in: self, txn) }
        _ = try record.add(command.tags)
        try resolveKey(of: &record, in: txn)
        guard let version = command.version else {
            try insert(record, in: &txn)
            return .secret(arn(record))
        }
        try checkKey(version.value.keyReference, isOf: record, in: txn)
        try record.add(version, stages: nil, valueNumber: nextValueNumber, at: mutation.at, mutation.level)
        let valueNumber = takeValueNumber()
        try insert(record, in: &txn)
        try store(version, at: valueNumber, in: &txn)
        return .version(arn(record), version.id, stages: [.current])
    }

    private mutating func insert(_ newRecord: SecretRecord, in txn: inout WriteTransaction) throws {
        var record = newRecord
        _ = takeResourceNumber()
        try save(&record, replacing: nil, in: &txn)
        for observer in store.secrets.observers { try observer.didCreate(record, in: &self, &txn) }
    }

    /// Handles CreateSecret for a name that already exists: either a retry of the request that created one of its
    /// versions, or an error (reference, 3.1).
    private func outcomeOfRepeatedCreate(
        _ command: CreateSecret, _ existingRecord: SecretRecord, in txn: borrowing WriteTransaction
    ) throws -> Outcome {
        guard existingRecord.deletion == nil else { throw StoreFailure.nameScheduledForDeletion }
        try checkRetryUsesSameKey(command.version, of: existingRecord, in: txn)
        guard let newVersion = command.version,
            let originalVersion = try existingRecord.version(madeBy: newVersion, in: store.scope)
        else {
            throw StoreFailure.secretAlreadyExists(existingRecord.name)
        }
        return .version(arn(existingRecord), originalVersion.id, stages: originalVersion.labels)
    }

    mutating func putSecretValue(_ command: PutSecretValue, in txn: inout WriteTransaction) throws -> Outcome {
        guard var record = try find(command.secret.name, in: txn) else { throw StoreFailure.secretNotFound }
        // The permit is checked before any other refusal, as it is for the commands whose permit the kernel checks.
        if let authorizedFingerprint = mutation.permit?.resourceFingerprint,
            try permitFingerprint(of: record, in: txn) != authorizedFingerprint
        {
            throw StoreFailure.accessChanged
        }
        guard record.suffix == command.secret.suffix else { throw StoreFailure.secretNotFound }
        try checkChangeAllowed(of: &record, in: txn)
        guard record.deletion == nil else { throw StoreFailure.secretMarkedForDeletion }
        try store.secrets.load(command.version.id, into: &record, in: txn)
        if let originalVersion = try record.version(madeBy: command.version, in: store.scope) {
            return .version(arn(record), originalVersion.id, stages: originalVersion.labels)
        }
        return try write(command.version, stages: command.stages, to: consume record, in: &txn)
    }

    mutating func updateSecret(_ command: UpdateSecret, in txn: inout WriteTransaction) throws -> Outcome {
        var record = try requireLiveSecret(command.secret, with: command.version?.id, in: txn)
        if let outcome = try outcomeOfRepeatedUpdate(command, record) { return outcome }
        if let kmsKeyID = command.kmsKeyID {
            // The proposer did not know that the secret has its own key. Its versions must be rewrapped, so the request
            // must be retried as a ``ChangeSecretKey``.
            guard !record.hasOwnKey else { throw StoreFailure.accessChanged }
            record.useKMSKey(kmsKeyID.nonEmpty)
        }
        return try update(record, by: command, in: &txn)
    }

    /// Returns the original outcome if this update is a retry that has already created its version; otherwise nil.
    func outcomeOfRepeatedUpdate(_ command: UpdateSecret, _ record: SecretRecord) throws(StoreFailure) -> Outcome? {
        guard let newVersion = command.version,
            let originalVersion = try record.version(madeBy: newVersion, in: store.scope)
        else {
            return nil
        }
        return .version(arn(record), originalVersion.id, stages: originalVersion.labels)
    }

    /// Applies all of an update except the key change, which the caller has already made to the record.
    mutating func update(_ changedRecord: SecretRecord, by command: UpdateSecret, in txn: inout WriteTransaction) throws
        -> Outcome
    {
        var record = changedRecord
        if let description = command.description { record.description = description.nonEmpty }
        if let type = command.type { record.type = type.nonEmpty }
        if let version = command.version { return try write(version, stages: nil, to: record, in: &txn) }
        let changesNothing = command.description == nil && command.kmsKeyID == nil && command.type == nil
        guard !changesNothing else { return .secret(arn(record)) }
        let sortKeys = SecretSortKeys(record)
        record.touch(by: mutation)
        try save(&record, replacing: sortKeys, in: &txn)
        return .secret(arn(record))
    }

    /// Adds a version to a record, and stores both. The record may already have other changes, but not to its sort
    /// keys.
    private mutating func write(
        _ version: NewVersion, stages: [StagingLabel]?, to changedRecord: consuming SecretRecord,
        in txn: inout WriteTransaction
    ) throws -> Outcome {
        var record = consume changedRecord
        let sortKeys = SecretSortKeys(record)
        try checkKey(version.value.keyReference, isOf: record, in: txn)
        let evictedVersions = try evictOldVersions(in: &record, in: txn)
        let oldLabels = record.rotationLabels
        try record.add(version, stages: stages, valueNumber: nextValueNumber, at: mutation.at, mutation.level)
        try adjustPendingLabel(of: &record, since: oldLabels, in: txn)
        record.touch(by: mutation)
        let valueNumber = takeValueNumber()
        for version in evictedVersions { try remove(version, in: &txn) }
        try save(&record, replacing: sortKeys, in: &txn)
        try store(version, at: valueNumber, in: &txn)
        return .version(arn(record), version.id, stages: record.version(version.id)?.labels ?? [])
    }
}

extension Transition {
    /// Removes versions from the record until one more fits, and returns them. It picks the oldest unlabelled versions
    /// that are at least a day old (reference, section 2.5).
    package func evictOldVersions(in record: inout SecretRecord, in txn: borrowing WriteTransaction) throws
        -> [SecretVersion]
    {
        var evictedVersions: [SecretVersion] = []
        while record.versions.count + record.others.count >= StateLimits.versionsPerSecretMax {
            try store.secrets.loadOldest(removableAt: mutation.at, into: &record, in: txn)
            guard
                let oldestIndex = record.versions.firstIndex(where: {
                    !$0.isLabelled && $0.createdAt.isOldEnoughToEvict(at: mutation.at)
                })
            else {
                throw StoreFailure.tooManyVersions
            }
            evictedVersions.append(record.versions.remove(at: oldestIndex))
        }
        return evictedVersions
    }
}

extension String {
    /// AWS treats an empty description, key id or type as none.
    package var nonEmpty: String? { utf8.isEmpty ? nil : self }
}
