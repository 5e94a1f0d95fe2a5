import ByteCodec
package import LMDB
package import State

/// Records and the rows that hang on them.
extension Transition {
    /// The secret that a command names: of this name, and with this ARN.
    ///
    /// - Throws: ``StoreFailure/secretNotFound``, also when the name was deleted and made again since the proposer looked;
    ///   the refusal of a ``SecretFollower``, as the secret is about to be changed.
    mutating func existing(_ reference: SecretReference, in txn: borrowing WriteTransaction) throws -> SecretRecord {
        guard let record = try changeable(reference, in: txn) else { throw StoreFailure.secretNotFound }
        return record
    }

    /// The same; nil if it is not there.
    mutating func changeable(_ reference: SecretReference, in txn: borrowing WriteTransaction) throws -> SecretRecord? {
        guard var record = try find(reference, in: txn) else { return nil }
        try prepareChange(of: &record, in: txn)
        return record
    }

    /// - Throws: The refusal of a ``SecretFollower``.
    mutating func prepareChange(of record: inout SecretRecord, in txn: borrowing WriteTransaction) throws {
        try attachAnnexes(to: &record, in: txn)
        for follower in store.secretFollowers { try follower.checkChange(of: record, in: self, txn) }
    }

    /// For a record that is going to be changed and stored.
    package mutating func attachAnnexes(to record: inout SecretRecord, in txn: borrowing WriteTransaction) throws {
        for follower in store.secretFollowers { try follower.attach(to: &record, in: &self, txn) }
        record.annexes.areAttached = true
    }

    /// The secret that a command names, which must not be scheduled for deletion. Existence is checked before state.
    package mutating func live(_ reference: SecretReference, in txn: borrowing WriteTransaction) throws -> SecretRecord {
        let record = try existing(reference, in: txn)
        guard record.deletion == nil else { throw StoreFailure.secretMarkedForDeletion }
        return record
    }

    /// The same, with the version of that id, if there is one, whether it has labels or not.
    mutating func live(_ reference: SecretReference, with version: VersionID?, in txn: borrowing WriteTransaction) throws -> SecretRecord {
        var record = try live(reference, in: txn)
        if let version { try store.load(version, into: &record, in: txn) }
        return record
    }

    package mutating func find(_ reference: SecretReference, in txn: borrowing WriteTransaction) throws -> SecretRecord? {
        guard let record = try find(reference.name, in: txn) else { return nil }
        return record.suffix == reference.suffix ? record : nil
    }

    package mutating func find(_ name: SecretName, in txn: borrowing WriteTransaction) throws -> SecretRecord? {
        try find(SecretKey(account: mutation.account, name: name), in: txn)
    }

    package mutating func find(_ key: SecretKey, in txn: borrowing WriteTransaction) throws -> SecretRecord? {
        try store.record(key, in: txn, opening: &memory.opened)
    }

    package func arn(_ record: SecretRecord) -> SecretARN { store.scope.arn(account: record.account, record.reference) }

    /// Stores a record and moves its rows in the indexes. If the secret has changed, and was not only read, its followers hear of it.
    ///
    /// - Parameter old: Where the secret stood when it was loaded; nil for a new one.
    package mutating func save(_ record: inout SecretRecord, replacing old: SecretPlace?, in txn: inout WriteTransaction) throws {
        try saveVersions(of: &record, in: &txn)
        if old?.changedAt != record.changedAt, try tracksChanges(in: txn) {
            record.changeIndex = index
            store.changeFeed.note(record.key.resource, at: index)
        }
        let key = StateKeys.secret(record.key)
        try seal(tables.secrets, key: key.span.bytes, in: &txn) { record.encode(to: &$0) }
        try noteExpiry(of: record, at: key.span.bytes, in: &txn)
        let new = SecretPlace(record)
        try list(record, at: new, replacing: old, in: &txn)
        try moveDeletion(of: record, from: old?.deletionDate, to: new.deletionDate, in: &txn)
        guard let old, old.changedAt != new.changedAt else { return }
        for follower in store.secretFollowers { try follower.changed(record, in: &self, &txn) }
    }

    /// Moves the rows of the listing whose place or content changed: after most changes, the one that sorts by the time of the last.
    private mutating func list(_ record: SecretRecord, at new: SecretPlace, replacing old: SecretPlace?, in txn: inout WriteTransaction) throws {
        let value = ListKey.value(record)
        for order in SecretOrder.allCases {
            if let old {
                let isInPlace = ListKey.isSame(old, new, order: order)
                if isInPlace, (old.deletionDate == nil) == (new.deletionDate == nil) { continue }
                if !isInPlace { try delete(tables.listing, key: ListKey.key(record, at: old, order: order).span.bytes, in: &txn) }
            }
            try put(tables.listing, key: ListKey.key(record, at: new, order: order).span.bytes, value: value.span.bytes, in: &txn)
        }
    }

    /// Removes a secret: record, index rows, policy, the rows of followers, and all of every version.
    ///
    /// - Parameter keepingVersions: Leaves the rows of the versions to the caller.
    package mutating func remove(_ record: SecretRecord, keepingVersions: Bool = false, in txn: inout WriteTransaction) throws {
        try rememberRemoval(of: record, in: &txn)
        let place = SecretPlace(record)
        for table in [tables.secrets, tables.dated] { try delete(table, key: StateKeys.secret(record.key).span.bytes, in: &txn) }
        for order in SecretOrder.allCases { try delete(tables.listing, key: ListKey.key(record, at: place, order: order).span.bytes, in: &txn) }
        try moveDeletion(of: record, from: place.deletionDate, to: nil, in: &txn)
        try delete(tables.policies, key: StateKeys.number(record.number).span.bytes, in: &txn)
        for follower in store.secretFollowers.reversed() { try follower.removed(record, in: &self, &txn) }
        guard !keepingVersions else { return }
        for version in record.versions { try remove(version, in: &txn) }
        switch record.others {
        case .inRecord(let versions):
            for version in versions { try delete(tables.values, key: StateKeys.number(version.valueNumber).span.bytes, in: &txn) }
        case .apart(let index):
            for entry in index.entries {
                try delete(tables.values, key: StateKeys.number(entry.valueNumber).span.bytes, in: &txn)
                try delete(tables.versions, key: StateKeys.number(entry.rowNumber).span.bytes, in: &txn)
            }
        }
    }

    private mutating func moveDeletion(
        of record: SecretRecord, from old: Timestamp?, to new: Timestamp?, in txn: inout WriteTransaction
    ) throws {
        guard old != new else { return }
        if let old { try delete(tables.deletions, key: StateKeys.deletion(date: old, secret: record.number).span.bytes, in: &txn) }
        if let new {
            let key = StateKeys.deletion(date: new, secret: record.number)
            try put(tables.deletions, key: key.span.bytes, value: StateKeys.secret(record.key).span.bytes, in: &txn)
        }
    }
}
