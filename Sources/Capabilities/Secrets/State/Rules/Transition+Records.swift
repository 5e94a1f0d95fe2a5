import ByteCodec
package import LMDB
package import State

/// Loads and stores secret records and their dependent rows.
extension Transition {
    /// Loads the secret that a command is about to change. Both its name and its ARN suffix must match.
    ///
    /// - Throws: ``StoreFailure/secretNotFound``, also if the name was deleted and recreated since the proposer read
    ///   it; or the refusal of a ``SecretObserver``.
    mutating func requireSecret(_ reference: SecretReference, in txn: borrowing WriteTransaction) throws -> SecretRecord
    {
        guard let record = try findSecretForChange(reference, in: txn) else { throw StoreFailure.secretNotFound }
        return record
    }

    /// Like ``requireSecret(_:in:)``, but returns nil if the secret does not exist.
    mutating func findSecretForChange(_ reference: SecretReference, in txn: borrowing WriteTransaction) throws
        -> SecretRecord?
    {
        guard var record = try find(reference, in: txn) else { return nil }
        try checkChangeAllowed(of: &record, in: txn)
        return record
    }

    /// Attaches the observers' annexes to the record, and lets each observer check the change.
    ///
    /// - Throws: The refusal of a ``SecretObserver``.
    mutating func checkChangeAllowed(of record: inout SecretRecord, in txn: borrowing WriteTransaction) throws {
        try attachAnnexes(to: &record, in: txn)
        for observer in store.secrets.observers { try observer.checkChange(of: record, in: self, txn) }
    }

    /// Lets the observers attach their state to a record that is about to be changed and stored.
    package mutating func attachAnnexes(to record: inout SecretRecord, in txn: borrowing WriteTransaction) throws {
        for observer in store.secrets.observers { try observer.attach(to: &record, in: &self, txn) }
        record.annexes.areAttached = true
    }

    /// Loads the secret that a command names, which must not be scheduled for deletion. Existence is checked before
    /// state.
    package mutating func requireLiveSecret(_ reference: SecretReference, in txn: borrowing WriteTransaction) throws
        -> SecretRecord
    {
        let record = try requireSecret(reference, in: txn)
        guard record.deletion == nil else { throw StoreFailure.secretMarkedForDeletion }
        return record
    }

    /// Loads a secret that is not scheduled for deletion, together with `version`, labelled or not, if it exists.
    mutating func requireLiveSecret(
        _ reference: SecretReference, with version: VersionID?, in txn: borrowing WriteTransaction
    ) throws -> SecretRecord {
        var record = try requireLiveSecret(reference, in: txn)
        if let version { try store.secrets.load(version, into: &record, in: txn) }
        return record
    }

    package mutating func find(_ reference: SecretReference, in txn: borrowing WriteTransaction) throws -> SecretRecord?
    {
        guard let record = try find(reference.name, in: txn) else { return nil }
        return record.suffix == reference.suffix ? record : nil
    }

    package mutating func find(_ name: SecretName, in txn: borrowing WriteTransaction) throws -> SecretRecord? {
        try find(SecretKey(account: mutation.account, name: name), in: txn)
    }

    package mutating func find(_ key: SecretKey, in txn: borrowing WriteTransaction) throws -> SecretRecord? {
        try store.secrets.record(key, in: txn, opening: &buffers.decryptedRecord)
    }

    package func arn(_ record: SecretRecord) -> SecretARN { store.scope.arn(account: record.account, record.reference) }

    /// Stores a record and updates its index rows. Notifies the observers if the secret was changed, and not just read.
    ///
    /// - Parameter oldSortKeys: The secret's sort keys when it was loaded; nil for a new secret.
    package mutating func save(
        _ record: inout SecretRecord, replacing oldSortKeys: SecretSortKeys?, in txn: inout WriteTransaction
    ) throws {
        try saveVersions(of: &record, in: &txn)
        if oldSortKeys?.changedAt != record.changedAt, try tracksChanges(in: txn) {
            record.changeIndex = index
            store.changeFeed.recordChange(record.key.resource, at: index)
        }
        let key = StateKeys.secret(record.key)
        try seal(tables.secrets, key: key.span.bytes, in: &txn) { record.encode(to: &$0) }
        try updateExpiryIndex(of: record, at: key.span.bytes, in: &txn)
        let newSortKeys = SecretSortKeys(record)
        try updateListing(record, at: newSortKeys, replacing: oldSortKeys, in: &txn)
        try updateDeletionIndex(of: record, from: oldSortKeys?.deletionDate, to: newSortKeys.deletionDate, in: &txn)
        guard let oldSortKeys, oldSortKeys.changedAt != newSortKeys.changedAt else { return }
        for observer in store.secrets.observers { try observer.didChange(record, in: &self, &txn) }
    }

    /// Updates the listing rows whose key or content changed. After most changes that is only the row sorted by time of
    /// last change.
    private mutating func updateListing(
        _ record: SecretRecord, at newSortKeys: SecretSortKeys, replacing oldSortKeys: SecretSortKeys?,
        in txn: inout WriteTransaction
    ) throws {
        let value = ListKey.value(record)
        for order in SecretOrder.allCases {
            if let oldSortKeys {
                let isKeyUnchanged = ListKey.hasSameRowKey(oldSortKeys, newSortKeys, order: order)
                if isKeyUnchanged, (oldSortKeys.deletionDate == nil) == (newSortKeys.deletionDate == nil) { continue }
                if !isKeyUnchanged {
                    try delete(
                        tables.listing, key: ListKey.key(record, at: oldSortKeys, order: order).span.bytes, in: &txn)
                }
            }
            try put(
                tables.listing, key: ListKey.key(record, at: newSortKeys, order: order).span.bytes,
                value: value.span.bytes,
                in: &txn)
        }
    }

    /// Removes a secret: its record, index rows, policy, the observers' rows, and all versions with their values.
    ///
    /// - Parameter keepingVersions: If true, the caller is responsible for the versions' rows.
    package mutating func remove(_ record: SecretRecord, keepingVersions: Bool = false, in txn: inout WriteTransaction)
        throws
    {
        try writeTombstone(of: record, in: &txn)
        let sortKeys = SecretSortKeys(record)
        for table in [tables.secrets, tables.dated] {
            try delete(table, key: StateKeys.secret(record.key).span.bytes, in: &txn)
        }
        for order in SecretOrder.allCases {
            try delete(tables.listing, key: ListKey.key(record, at: sortKeys, order: order).span.bytes, in: &txn)
        }
        try updateDeletionIndex(of: record, from: sortKeys.deletionDate, to: nil, in: &txn)
        try delete(tables.policies, key: StateKeys.number(record.number).span.bytes, in: &txn)
        for observer in store.secrets.observers.reversed() { try observer.didRemove(record, in: &self, &txn) }
        guard !keepingVersions else { return }
        for version in record.versions { try remove(version, in: &txn) }
        switch record.others {
        case .inRecord(let versions):
            for version in versions {
                try delete(tables.values, key: StateKeys.number(version.valueNumber).span.bytes, in: &txn)
            }
        case .separateRows(let index):
            for entry in index.entries {
                try delete(tables.values, key: StateKeys.number(entry.valueNumber).span.bytes, in: &txn)
                try delete(tables.versions, key: StateKeys.number(entry.rowNumber).span.bytes, in: &txn)
            }
        }
    }

    private mutating func updateDeletionIndex(
        of record: SecretRecord, from oldDate: Timestamp?, to newDate: Timestamp?, in txn: inout WriteTransaction
    ) throws {
        guard oldDate != newDate else { return }
        if let oldDate {
            try delete(
                tables.deletions, key: StateKeys.deletion(date: oldDate, secret: record.number).span.bytes, in: &txn)
        }
        if let newDate {
            let key = StateKeys.deletion(date: newDate, secret: record.number)
            try put(tables.deletions, key: key.span.bytes, value: StateKeys.secret(record.key).span.bytes, in: &txn)
        }
    }
}
