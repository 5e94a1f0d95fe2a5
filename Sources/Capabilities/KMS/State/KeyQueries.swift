import ByteCodec
internal import Crypto
package import Keyring
package import LMDB
package import State

/// A key record, with the position in the state at which it was read.
package struct KeyReadResult: Sendable {
    package let record: KeyRecord
    /// The revision of the key's account.
    package let basis: AuthorizationRevision
    package let appliedIndex: UInt64
}

extension StateStore {
    package var kms: KeyQueries { KeyQueries(store: self) }
}

/// Queries for KMS keys, their aliases, grants and material.
package struct KeyQueries: Sendable {
    package let store: StateStore

    package func key(_ name: KeyName) throws -> KeyReadResult? {
        try store.environment.read { txn in
            guard let record = try keyIncludingSSMDefault(name, in: txn),
                let revision = try store.accountRevision(of: name.account, in: txn)
            else { return nil }
            let basis = AuthorizationRevision(account: name.account, revision: revision)
            return KeyReadResult(record: record, basis: basis, appliedIndex: try store.position(in: txn).appliedIndex)
        }
    }

    /// Looks up a key as queries see it. Unlike `apply`, they also see the ``ParameterDefaultKey``.
    private func keyIncludingSSMDefault(_ name: KeyName, in txn: borrowing some Transaction & ~Copyable) throws
        -> KeyRecord?
    {
        guard
            [.alias(name.account, ParameterDefaultKey.alias), .key(ParameterDefaultKey.id(in: name.account))].contains(
                name)
        else {
            guard let id = try keyID(name, in: txn) else { return nil }
            return try key(id, in: txn)
        }
        return try key(DefaultKey.id(in: name.account), in: txn).map(ParameterDefaultKey.record(basedOn:))
    }

    /// Returns the sorted UUIDs of an account's keys, including the default keys.
    ///
    /// - Parameter cursor: Only entries after this one are returned. The other list queries use it in the same way.
    package func keyUUIDs(of account: AccountID, after cursor: String = "", limit: Int = .max) throws -> [String] {
        let prefix = KeyRecord.all(of: account)
        var uuids = try store.environment.read { txn in
            try store.keys(prefix, from: .after(prefix.bytes + cursor.utf8), limit: limit, in: txn)
        }.map { String(decoding: $0.bytes.dropFirst(prefix.bytes.count), as: UTF8.self) }
        for builtIn in [DefaultKey.id(in: account).uuid, ParameterDefaultKey.id(in: account).uuid]
        where builtIn > cursor {
            uuids.insert(builtIn, at: uuids.firstIndex { $0 > builtIn } ?? uuids.count)
        }
        return Array(uuids.prefix(limit))
    }

    /// Returns the matching keys of all accounts.
    package func keys(where isIncluded: (KeyRecord) -> Bool) throws -> [KeyRecord] {
        try store.environment.read { txn in try rows(KeyRecord.all, in: txn, where: isIncluded) }
    }

    /// Returns an account's aliases sorted by name, including those of the default keys.
    package func aliases(of account: AccountID, after cursor: String = "", limit: Int = .max) throws -> [KeyAlias] {
        try store.environment.read { txn -> [KeyAlias] in
            var results = try rows(KeyAlias.all(of: account), after: cursor, limit: limit, in: txn)
            for name in [DefaultKey.alias, ParameterDefaultKey.alias] where name > cursor {
                guard let builtIn = try aliasIncludingSSMDefault(name, of: account, in: txn) else { continue }
                results.insert(builtIn, at: results.firstIndex { $0.name > builtIn.name } ?? results.count)
            }
            return Array(results.prefix(limit))
        }
    }

    package func alias(_ name: String, of account: AccountID) throws -> KeyAlias? {
        try store.environment.read { txn in try aliasIncludingSSMDefault(name, of: account, in: txn) }
    }

    private func aliasIncludingSSMDefault(
        _ name: String, of account: AccountID, in txn: borrowing some Transaction & ~Copyable
    )
        throws -> KeyAlias?
    {
        guard name == ParameterDefaultKey.alias else { return try alias(name, of: account, in: txn) }
        return try keyIncludingSSMDefault(.alias(account, name), in: txn).map {
            KeyAlias(name: name, key: $0.id, createdAt: $0.createdAt, changedAt: $0.createdAt)
        }
    }

    /// Returns a key's grants, sorted by ID.
    package func grants(
        on key: KeyID, after cursor: String = "", limit: Int = .max,
        where isIncluded: (KeyGrant) -> Bool = { _ in true }
    ) throws -> [KeyGrant] {
        try store.environment.read { txn in
            try rows(KeyGrant.all(on: key), after: cursor, limit: limit, in: txn, where: isIncluded)
        }
    }

    package func grant(_ id: String, on key: KeyID) throws -> KeyGrant? {
        try store.environment.read { txn in try grant(id, on: key, in: txn) }
    }

    /// Returns the changes that bring an account's keys, aliases and grants from `revision` up to date. They are
    /// unordered and exclude key material.
    ///
    /// - Returns: Nil if the ``AccountJournal`` does not cover that range.
    package func keyChanges(of account: AccountID, after revision: UInt64) throws -> (
        revision: UInt64, changes: [KeyChange]
    )? {
        try store.environment.read { txn -> (revision: UInt64, changes: [KeyChange])? in
            guard let currentRevision = try store.accountRevision(of: account, in: txn),
                let rows = store.journal.rows(
                    KeyJournalRow.self, of: account, after: revision, through: currentRevision)
            else { return nil }
            var changes: [KeyChange] = []
            for row in rows {
                switch row {
                case .key(let id): changes.append(try key(id, in: txn).map(KeyChange.key) ?? .destroy(id))
                case .alias(let name):
                    changes.append(try alias(name, of: account, in: txn).map(KeyChange.alias) ?? .removeAlias(name))
                case .grant(let key, let id):
                    changes.append(try grant(id, on: key, in: txn).map(KeyChange.grant) ?? .removeGrant(key, id: id))
                }
            }
            return (currentRevision, changes)
        }
    }

    /// Returns the grants with one of these retiring principals, on the keys of all accounts.
    package func grants(retirableBy principals: [String]) throws -> [KeyGrant] {
        try store.environment.read { txn in
            try rows(KeyGrant.all, in: txn) { $0.retiringPrincipal.map(principals.contains) == true }
        }
    }

    // MARK: Material

    /// Returns the material regardless of the key's state, or nil if the key was deleted.
    package func material(_ generation: KeyGeneration) throws -> KeyMaterial? {
        try store.environment.read { txn in try material(generation, in: txn) }
    }

    /// Returns the material that encrypts under a `KmsKeyId`, or nil for the default key. No policy is checked.
    ///
    /// - Throws: ``KeyFailure``.
    package func material(ofKeyNamed text: String?, for account: AccountID) throws -> KeyMaterial? {
        guard let text, !DefaultKey.isIdentified(by: text) else { return nil }
        return try usableMaterial(of: try KeyName(text, for: account, in: store.scope), nil)
    }

    /// Returns the material that decrypts a value, or nil for the default key. No policy is checked.
    ///
    /// - Throws: ``KeyFailure``.
    package func material(of value: EncryptedValue) throws -> KeyMaterial? {
        try KeyGeneration(reference: value.keyReference).map { try usableMaterial(of: .key($0.key), $0) }
    }

    /// Returns the material for new values under the key.
    ///
    /// - Throws: ``KeyFailure`` if the key is disabled, pending deletion or deleted.
    package func material(of key: KeyID) throws -> KeyMaterial? {
        try material(ofKeyNamed: key.arn(in: store.scope), for: key.account)
    }

    private func usableMaterial(of name: KeyName, _ generation: KeyGeneration?) throws -> KeyMaterial {
        guard let key = try key(name)?.record else { throw name.notFound(in: store.scope) }
        if let failure = key.failure(in: store.scope) { throw failure }
        guard let material = try material(generation ?? key.newestGeneration) else {
            throw name.notFound(in: store.scope)
        }
        return material
    }

    /// Returns a private key in PEM or an HMAC key, regardless of the key's state; nil if the key was deleted.
    func signingMaterial(of key: KeyID) throws -> SecretBytes? {
        try store.environment.read { txn in try unwrappedMaterial(key.signingReference, in: txn) }
    }

    // MARK: Within a transaction

    package func material(_ generation: KeyGeneration, in txn: borrowing some Transaction & ~Copyable) throws
        -> KeyMaterial?
    {
        let reference = generation.reference
        guard let row = try store.get(StoredKeyMaterial.key(reference: reference), in: txn) else { return nil }
        return try KeyMaterial(wrapped: row.wrapped, reference: reference, keyring: store.keyring)
    }

    /// Whether material is stored under one of a key's ``KeyRecord/materialReferences``.
    ///
    /// - Throws: If it cannot be unwrapped.
    func hasMaterial(_ reference: String, in txn: borrowing some Transaction & ~Copyable) throws -> Bool {
        try unwrappedMaterial(reference, in: txn) != nil
    }

    private func unwrappedMaterial(_ reference: String, in txn: borrowing some Transaction & ~Copyable) throws
        -> SecretBytes?
    {
        guard let row = try store.get(StoredKeyMaterial.key(reference: reference), in: txn) else { return nil }
        return try store.keyring.unwrapKeyMaterial(row.wrapped.span.bytes, reference: reference)
    }

    /// Resolves a name to a key ID, or returns nil for an unknown alias. It does not check that the key exists.
    package func keyID(_ name: KeyName, in txn: borrowing some Transaction & ~Copyable) throws -> KeyID? {
        switch name {
        case .key(let id): return id
        case .alias(let account, DefaultKey.alias): return DefaultKey.id(in: account)
        case .alias(let account, let name): return try alias(name, of: account, in: txn)?.key
        }
    }

    private func alias(_ name: String, of account: AccountID, in txn: borrowing some Transaction & ~Copyable) throws
        -> KeyAlias?
    {
        guard name != DefaultKey.alias else {
            guard let key = try key(DefaultKey.id(in: account), in: txn) else { return nil }
            return KeyAlias(name: name, key: key.id, createdAt: key.createdAt, changedAt: key.createdAt)
        }
        return name.utf8.count <= KeyAlias.nameBytesMax ? try store.get(KeyAlias.key(name, of: account), in: txn) : nil
    }

    private func grant(_ id: String, on key: KeyID, in txn: borrowing some Transaction & ~Copyable) throws -> KeyGrant?
    {
        id.utf8.count <= KeyGrant.idBytesMax ? try store.get(KeyGrant.key(id, on: key), in: txn) : nil
    }

    package func key(_ id: KeyID, in txn: borrowing some Transaction & ~Copyable) throws -> KeyRecord? {
        guard id.isDefault else { return try store.get(KeyRecord.key(id), in: txn) }
        guard let row = try store.open(store.tables.accounts, key: StateKeys.account(id.account).span.bytes, in: txn)
        else {
            return nil
        }
        let account = try store.decode(store.tables.accounts) { try AccountRecord(decoding: row.span.bytes) }
        return DefaultKey.record(id, createdAt: account.createdAt, in: store.scope)
    }

    package func aliases(of account: AccountID, in txn: borrowing some Transaction & ~Copyable) throws -> [KeyAlias] {
        try store.rows(KeyAlias.all(of: account), in: txn)
    }

    /// Decodes the key stored in a row. Returns nil for an alias or grant row.
    package func key(inRow row: [UInt8], _ txn: borrowing ReadTransaction) throws -> KeyRecord? {
        row.starts(with: KeyRecord.prefix) ? try store.get(RowKey(stored: row), in: txn) : nil
    }

    /// Decodes a decrypted row of ``TableDescription/keys``, as the change that writes it.
    package func keyChange(rowKey: [UInt8], content: [UInt8]) throws -> KeyChange {
        try store.decode(store.tables.keys) {
            switch Array(rowKey.prefix(1)) {
            case KeyRecord.prefix: .key(try KeyRecord(decoding: content.span.bytes))
            case KeyAlias.prefix: .alias(try KeyAlias(decoding: content.span.bytes))
            case KeyGrant.prefix: .grant(try KeyGrant(decoding: content.span.bytes))
            default: throw DecodingFailure.unknownValue
            }
        }
    }

    /// Returns the KMS key that an alias or grant row refers to, or nil for the row of a KMS key itself.
    func kmsKeyID(referencedByRow row: [UInt8], in txn: borrowing WriteTransaction) throws -> KeyID? {
        if row.starts(with: KeyRecord.prefix) { return nil }
        if row.starts(with: KeyAlias.prefix) { return try store.get(RowKey<KeyAlias>(stored: row), in: txn)?.key }
        return try store.get(RowKey<KeyGrant>(stored: row), in: txn)?.key
    }

    private func rows<Row>(
        _ prefix: RowKey<Row>, after cursor: String = "", limit: Int = .max, in txn: borrowing ReadTransaction,
        where isIncluded: (Row) -> Bool = { _ in true }
    ) throws -> [Row] {
        var rows: [Row] = []
        try store.scan(prefix, from: cursor.isEmpty ? .edge : .after(prefix.bytes + cursor.utf8), in: txn) { _, row in
            if isIncluded(row) { rows.append(row) }
            return rows.count < limit ? .continue : .stop
        }
        return rows
    }
}
