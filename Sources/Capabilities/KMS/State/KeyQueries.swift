import ByteCodec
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
        var uuids: [String] = []
        try store.environment.read { txn in
            let prefix = KeyRowKind.key.rowKey(account)
            try store.tables.keys.raw.forEach(
                prefix: prefix.span.bytes, from: .after(KeyRowKind.key.rowKey(account, cursor)), in: txn
            ) { key, _ in
                uuids.append(key.withUnsafeBytes { String(decoding: $0.dropFirst(prefix.count), as: UTF8.self) })
                return uuids.count < limit ? .continue : .stop
            }
        }
        for builtIn in [DefaultKey.id(in: account).uuid, ParameterDefaultKey.id(in: account).uuid]
        where builtIn > cursor {
            uuids.insert(builtIn, at: uuids.firstIndex { $0 > builtIn } ?? uuids.count)
        }
        return Array(uuids.prefix(limit))
    }

    /// Returns the matching keys of all accounts.
    package func keys(where isIncluded: (KeyRecord) -> Bool) throws -> [KeyRecord] {
        try store.environment.read { txn in
            try keyRows([KeyRowKind.key.rawValue], in: txn) { reader throws(DecodingFailure) in
                let key = try reader.keyRecord()
                return isIncluded(key) ? key : nil
            }
        }
    }

    /// Returns an account's aliases sorted by name, including those of the default keys.
    package func aliases(of account: AccountID, after cursor: String = "", limit: Int = .max) throws -> [KeyAlias] {
        try store.environment.read { txn -> [KeyAlias] in
            var results: [KeyAlias] = try keyRows(
                KeyRowKind.alias.rowKey(account), after: cursor, limit: limit, in: txn
            ) {
                reader throws(DecodingFailure) in
                try reader.keyAlias()
            }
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
            try keyRows(KeyRowKind.grant.rowKey(key), after: cursor, limit: limit, in: txn) {
                reader throws(DecodingFailure) in
                let grant = try reader.keyGrant()
                return isIncluded(grant) ? grant : nil
            }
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

    /// Returns the grants with this retiring principal, on the keys of all accounts.
    package func grants(retirableBy principal: String) throws -> [KeyGrant] {
        try store.environment.read { txn in
            try keyRows([KeyRowKind.grant.rawValue], in: txn) { reader throws(DecodingFailure) in
                let grant = try reader.keyGrant()
                return grant.retiringPrincipal == principal ? grant : nil
            }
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
        guard let key = try key(name)?.record, let material = try material(generation ?? key.newestGeneration) else {
            throw name.notFound(in: store.scope)
        }
        if let failure = key.failure(in: store.scope) { throw failure }
        return material
    }

    // MARK: Within a transaction

    package func material(_ generation: KeyGeneration, in txn: borrowing some Transaction & ~Copyable) throws
        -> KeyMaterial?
    {
        let reference = generation.reference
        guard let wrapped = try store.open(store.tables.keyMaterial, key: reference.utf8.span.bytes, in: txn) else {
            return nil
        }
        return try KeyMaterial(wrapped: wrapped, reference: reference, keyring: store.keyring)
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
        let rowKey = KeyRowKind.alias.rowKey(account, name)
        guard name.utf8.count <= KeyAlias.nameBytesMax,
            let row = try store.open(store.tables.keys, key: rowKey.span.bytes, in: txn)
        else { return nil }
        return try decode(keyRow: row) { reader throws(DecodingFailure) in try reader.keyAlias() }
    }

    private func grant(_ id: String, on key: KeyID, in txn: borrowing some Transaction & ~Copyable) throws -> KeyGrant?
    {
        let rowKey = KeyRowKind.grant.rowKey(key, id)
        guard id.utf8.count <= KeyGrant.idBytesMax,
            let row = try store.open(store.tables.keys, key: rowKey.span.bytes, in: txn)
        else { return nil }
        return try decode(keyRow: row) { reader throws(DecodingFailure) in try reader.keyGrant() }
    }

    package func key(_ id: KeyID, in txn: borrowing some Transaction & ~Copyable) throws -> KeyRecord? {
        guard id.isDefault else {
            return try keyRows(KeyRowKind.key.rowKey(id), in: txn) { reader throws(DecodingFailure) in
                try reader.keyRecord()
            }.first
        }
        guard let row = try store.open(store.tables.accounts, key: StateKeys.account(id.account).span.bytes, in: txn)
        else {
            return nil
        }
        let account = try store.decode(store.tables.accounts) { try AccountRecord(decoding: row.span.bytes) }
        return DefaultKey.record(id, createdAt: account.createdAt, in: store.scope)
    }

    package func aliases(of account: AccountID, in txn: borrowing some Transaction & ~Copyable) throws -> [KeyAlias] {
        try keyRows(KeyRowKind.alias.rowKey(account), in: txn) { reader throws(DecodingFailure) in try reader.keyAlias()
        }
    }

    func grants(on key: KeyID, in txn: borrowing some Transaction & ~Copyable) throws -> [KeyGrant] {
        try keyRows(KeyRowKind.grant.rowKey(key), in: txn) { reader throws(DecodingFailure) in try reader.keyGrant() }
    }

    /// Decodes the key stored in a row. Returns nil for an alias or grant row.
    package func key(inRow row: [UInt8], _ txn: borrowing ReadTransaction) throws -> KeyRecord? {
        guard row.first == KeyRowKind.key.rawValue,
            let plaintext = try store.open(store.tables.keys, key: row.span.bytes, in: txn)
        else { return nil }
        return try decode(keyRow: plaintext) { reader throws(DecodingFailure) in try reader.keyRecord() }
    }

    /// Decodes a decrypted row of ``TableDescription/keys``, as the change that writes it.
    package func keyChange(rowKey: [UInt8], content: [UInt8]) throws -> KeyChange {
        try decode(keyRow: content) { reader throws(DecodingFailure) in
            switch rowKey.first.flatMap({ KeyRowKind(rawValue: $0) }) {
            case .key: return .key(try reader.keyRecord())
            case .alias: return .alias(try reader.keyAlias())
            case .grant: return .grant(try reader.keyGrant())
            case nil: throw .unknownValue
            }
        }
    }

    /// Returns the KMS key that an alias or grant row refers to, or nil for the row of a KMS key itself.
    func kmsKeyID(referencedByRow row: [UInt8], in txn: borrowing WriteTransaction) throws -> KeyID? {
        guard row.first != KeyRowKind.key.rawValue,
            let plaintext = try store.open(store.tables.keys, key: row.span.bytes, in: txn)
        else { return nil }
        return try decode(keyRow: plaintext) { reader throws(DecodingFailure) in
            row.first == KeyRowKind.alias.rawValue ? try reader.keyAlias().key : try reader.keyGrant().key
        }
    }

    private func keyRows<Row>(
        _ prefix: [UInt8], after cursor: String = "", limit: Int = .max, in txn: borrowing some Transaction & ~Copyable,
        _ read: (inout ByteReader) throws(DecodingFailure) -> Row?
    ) throws -> [Row] {
        var rows: [Row] = []
        let start: Start<[UInt8]> = cursor.isEmpty ? .edge : .after(prefix + Array(cursor.utf8))
        try store.tables.keys.raw.forEach(prefix: prefix.span.bytes, from: start, in: txn) { key, sealed in
            if let row = try decode(
                keyRow: try store.keyring.openRecord(sealed, table: store.tables.keys.name, key: key), read)
            {
                rows.append(row)
            }
            return rows.count < limit ? .continue : .stop
        }
        return rows
    }

    private func decode<Row>(keyRow row: [UInt8], _ read: (inout ByteReader) throws(DecodingFailure) -> Row) throws
        -> Row
    {
        try store.decode(store.tables.keys) { try ByteReader.decode(row.span.bytes, read) }
    }
}
