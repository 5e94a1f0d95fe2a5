import KMS
import Keyring
package import LMDB
package import State

/// CreateSecret, PutSecretValue, UpdateSecret.
extension Transition {
    package mutating func createSecret(_ command: CreateSecret, in txn: inout WriteTransaction) throws -> Outcome {
        if var existing = try find(command.secret.name, in: txn) {
            if let new = command.version { try store.load(new.id, into: &existing, in: txn) }
            return try repeated(command, existing, in: txn)
        }
        var record = SecretRecord(
            number: position.nextResourceNumber, account: mutation.account, name: command.secret.name, suffix: command.secret.suffix,
            createdAt: mutation.at, changedAt: mutation.at, lastAccessedDay: nil, deletion: nil, description: command.description?.nonEmpty,
            kmsKeyID: command.kmsKeyID?.nonEmpty, type: command.type?.nonEmpty, tags: nil, versions: [],
            others: try store.level(in: txn) >= .v0_3 ? .apart(VersionIndex()) : .inRecord([]))
        _ = try record.add(command.tags)
        try bindKey(of: &record, in: txn)
        guard let version = command.version else {
            try insert(record, in: &txn)
            return .secret(arn(record))
        }
        try checkKey(version.value.keyReference, isOf: record, in: txn)
        try record.add(version, stages: nil, valueNumber: nextValueNumber, at: mutation.at, mutation.level)
        let number = takeValueNumber()
        try insert(record, in: &txn)
        try store(version, at: number, in: &txn)
        return .version(arn(record), version.id, stages: [.current])
    }

    private mutating func insert(_ new: SecretRecord, in txn: inout WriteTransaction) throws {
        var record = new
        _ = takeResourceNumber()
        try save(&record, replacing: nil, in: &txn)
    }

    /// A creation of a name that exists: a repetition of the request that made one of its versions, or an error (reference, 3.1).
    private func repeated(_ command: CreateSecret, _ existing: SecretRecord, in txn: borrowing WriteTransaction) throws -> Outcome {
        guard existing.deletion == nil else { throw StoreFailure.nameScheduledForDeletion }
        try checkRepetition(command.version, of: existing, in: txn)
        guard let new = command.version, let made = try existing.version(madeBy: new, in: store.scope) else {
            throw StoreFailure.secretAlreadyExists(existing.name)
        }
        return .version(arn(existing), made.id, stages: made.labels)
    }

    mutating func putSecretValue(_ command: PutSecretValue, in txn: inout WriteTransaction) throws -> Outcome {
        guard var record = try find(command.secret.name, in: txn) else { throw StoreFailure.secretNotFound }
        // Before every other refusal, as for the commands whose permit the kernel checks.
        if let known = mutation.permit?.protection, try store.protection(of: record, in: txn).fingerprint != known {
            throw StoreFailure.accessChanged
        }
        guard record.suffix == command.secret.suffix else { throw StoreFailure.secretNotFound }
        try prepareChange(of: &record, in: txn)
        guard record.deletion == nil else { throw StoreFailure.secretMarkedForDeletion }
        try store.load(command.version.id, into: &record, in: txn)
        if let made = try record.version(madeBy: command.version, in: store.scope) { return .version(arn(record), made.id, stages: made.labels) }
        return try write(command.version, stages: command.stages, to: record, in: &txn)
    }

    mutating func updateSecret(_ command: UpdateSecret, in txn: inout WriteTransaction) throws -> Outcome {
        var record = try live(command.secret, with: command.version?.id, in: txn)
        if let outcome = try repeated(command, record) { return outcome }
        if let kmsKeyID = command.kmsKeyID {
            // Its proposer did not know that there are versions to move: see ``ChangeSecretKey``.
            guard !record.hasOwnKey else { throw StoreFailure.accessChanged }
            record.useKMSKey(kmsKeyID.nonEmpty)
        }
        return try update(record, by: command, in: &txn)
    }

    /// The answer to an update that has made its version before.
    func repeated(_ command: UpdateSecret, _ record: SecretRecord) throws(StoreFailure) -> Outcome? {
        guard let new = command.version, let made = try record.version(madeBy: new, in: store.scope) else { return nil }
        return .version(arn(record), made.id, stages: made.labels)
    }

    /// All of an update but its key, which the record has already.
    mutating func update(_ changed: SecretRecord, by command: UpdateSecret, in txn: inout WriteTransaction) throws -> Outcome {
        var record = changed
        if let description = command.description { record.description = description.nonEmpty }
        if let type = command.type { record.type = type.nonEmpty }
        if let version = command.version { return try write(version, stages: nil, to: record, in: &txn) }
        let isEmpty = command.description == nil && command.kmsKeyID == nil && command.type == nil
        guard !isEmpty else { return .secret(arn(record)) }
        let place = SecretPlace(record)
        record.touch(at: mutation.at)
        try save(&record, replacing: place, in: &txn)
        return .secret(arn(record))
    }

    /// Adds a version to a record that may have been changed already, though not its place, and stores both.
    private mutating func write(
        _ version: NewVersion, stages: [StagingLabel]?, to changed: consuming SecretRecord, in txn: inout WriteTransaction
    ) throws -> Outcome {
        var record = changed
        let place = SecretPlace(record)
        try checkKey(version.value.keyReference, isOf: record, in: txn)
        let dropped = try makeRoom(in: &record, in: txn)
        try record.add(version, stages: stages, valueNumber: nextValueNumber, at: mutation.at, mutation.level)
        record.touch(at: mutation.at)
        let number = takeValueNumber()
        for version in dropped { try remove(version, in: &txn) }
        try save(&record, replacing: place, in: &txn)
        try store(version, at: number, in: &txn)
        return .version(arn(record), version.id, stages: record.version(version.id)?.labels ?? [])
    }
}

extension Transition {
    /// Takes out of the record what goes so that one more version fits: the oldest without labels, of more than a day (reference, section 2.5).
    package func makeRoom(in record: inout SecretRecord, in txn: borrowing WriteTransaction) throws -> [SecretVersion] {
        var dropped: [SecretVersion] = []
        while record.versions.count + record.others.count >= Limits.versionsPerSecretMax {
            try store.loadOldest(removableAt: mutation.at, into: &record, in: txn)
            guard let oldest = record.versions.firstIndex(where: { !$0.isLabelled && $0.createdAt.isOldEnough(at: mutation.at) }) else {
                throw StoreFailure.tooManyVersions
            }
            dropped.append(record.versions.remove(at: oldest))
        }
        return dropped
    }
}

extension String {
    /// AWS treats an empty description, key id or type as none.
    package var nonEmpty: String? { utf8.isEmpty ? nil : self }
}
