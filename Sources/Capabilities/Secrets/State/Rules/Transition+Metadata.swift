import ByteCodec
import LMDB
package import State

/// UpdateSecretVersionStage, TagResource, UntagResource, PutResourcePolicy, DeleteResourcePolicy, and reads that are remembered.
extension Transition {
    mutating func updateSecretVersionStage(_ command: UpdateSecretVersionStage, in txn: inout WriteTransaction) throws -> Outcome {
        for follower in store.secrets.observers {
            if let outcome = try follower.apply(command, in: &self, &txn) { return outcome }
        }
        let level = mutation.level
        return try change(command.secret, with: command.moveTo, in: &txn) { record throws(StoreFailure) in
            try record.move(command.stage, to: command.moveTo, from: command.removeFrom, level)
        }
    }

    mutating func tagResource(_ secret: SecretReference, _ tags: [Tag], in txn: inout WriteTransaction) throws -> Outcome {
        recordFormerState(of: SecretKey(account: mutation.account, name: secret.name), in: txn)
        let outcome = try change(secret, in: &txn) { record throws(StoreFailure) in try record.add(tags) }
        try resourcePolicyOrTagsChanged(in: &txn)
        return outcome
    }

    mutating func untagResource(_ secret: SecretReference, _ keys: [TagKey], in txn: inout WriteTransaction) throws -> Outcome {
        recordFormerState(of: SecretKey(account: mutation.account, name: secret.name), in: txn)
        let outcome = try change(secret, in: &txn) { $0.removeTags(keys) }
        try resourcePolicyOrTagsChanged(in: &txn)
        return outcome
    }

    /// Changes the record of a live secret and stores it if `body` says that something changed.
    ///
    /// - Parameter version: One that `body` looks at whether it has labels or not.
    private mutating func change(
        _ secret: SecretReference, with version: VersionID? = nil, in txn: inout WriteTransaction,
        _ body: (inout SecretRecord) throws(StoreFailure) -> Bool
    ) throws -> Outcome {
        var record = try requireLiveSecret(secret, with: version, in: txn)
        let place = SecretSortKeys(record)
        let oldLabels = record.rotationLabels
        guard try body(&record) else { return .secret(arn(record)) }
        try adjustPendingLabel(of: &record, since: oldLabels, in: txn)
        record.touch(by: mutation)
        try save(&record, replacing: place, in: &txn)
        return .secret(arn(record))
    }

    // MARK: Resource policy

    mutating func putResourcePolicy(_ policy: String, on secret: SecretReference, in txn: inout WriteTransaction) throws -> Outcome {
        // A restore sets the policy of a secret that it has created. It does so even if a client has scheduled the
        // deletion meanwhile, but never replaces a client's policy.
        let record = try mutation.isRestoration ? requireSecret(secret, in: txn) : requireLiveSecret(secret, in: txn)
        if mutation.isRestoration {
            let key = StateKeys.number(record.number)
            if try tables.policies.raw.contains(key.span.bytes, in: txn) { throw StoreFailure.accessChanged }
        }
        recordFormerState(of: record.key, in: txn)
        try seal(tables.policies, key: StateKeys.number(record.number).span.bytes, plaintext: policy.utf8.span.bytes, in: &txn)
        try resourcePolicyOrTagsChanged(in: &txn)
        return try touch(record, in: &txn)
    }

    mutating func deleteResourcePolicy(of secret: SecretReference, in txn: inout WriteTransaction) throws -> Outcome {
        let record = try requireLiveSecret(secret, in: txn)
        let key = StateKeys.number(record.number)
        guard try tables.policies.raw.contains(key.span.bytes, in: txn) else { return .secret(arn(record)) }
        recordFormerState(of: record.key, in: txn)
        try delete(tables.policies, key: key.span.bytes, in: &txn)
        try resourcePolicyOrTagsChanged(in: &txn)
        return try touch(record, in: &txn)
    }

    private mutating func touch(_ found: SecretRecord, in txn: inout WriteTransaction) throws -> Outcome {
        var record = found
        let place = SecretSortKeys(record)
        record.touch(by: mutation)
        try save(&record, replacing: place, in: &txn)
        return .secret(arn(record))
    }

    // MARK: Reads

    /// A read is not a modification: `LastChangedDate` stays. Marks of secrets and versions that are gone are passed over.
    mutating func recordAccess(_ marks: [AccessMark], on day: UTCDay, in txn: inout WriteTransaction) throws -> Outcome {
        for mark in marks {
            guard var record = try find(mark.secret, in: txn) else { continue }
            try store.secrets.load(mark.version, into: &record, in: txn)
            guard let index = record.index(of: mark.version) else { continue }
            let days = (record.lastAccessedDay, record.versions[index].lastAccessedDay)
            let place = SecretSortKeys(record)
            record.lastAccessedDay = day.later(than: days.0)
            record.versions[index].lastAccessedDay = day.later(than: days.1)
            guard (record.lastAccessedDay, record.versions[index].lastAccessedDay) != days else { continue }
            try save(&record, replacing: place, in: &txn)
            guard record.lastAccessedDay != days.0 else { continue }
            for follower in store.secrets.observers { try follower.wasRead(record, on: day, in: &self, &txn) }
        }
        return .done
    }
}

extension UTCDay {
    /// The later one of two days.
    package func later(than other: UTCDay?) -> UTCDay { other.map { Swift.max($0, self) } ?? self }
}
