import ByteCodec
package import Keyring
package import LMDB
package import State

/// A key, and the state that showed it.
package struct FoundKey: Sendable {
    package let record: KeyRecord
    /// Of its account.
    package let basis: AccessBasis
    package let appliedIndex: UInt64
}

/// Queries for KMS keys, their aliases, grants and material.
extension StateStore {
    package func key(_ name: KeyName) throws -> FoundKey? {
        try environment.read { txn in
            guard let record = try shownKey(name, in: txn), let revision = try accessRevision(of: name.account, in: txn) else { return nil }
            let basis = AccessBasis(account: name.account, revision: revision)
            return FoundKey(record: record, basis: basis, appliedIndex: try position(in: txn).appliedIndex)
        }
    }

    private func shownKey(_ name: KeyName, in txn: borrowing some Transaction & ~Copyable) throws -> KeyRecord? {
        guard [.alias(name.account, ParameterDefaultKey.alias), .key(ParameterDefaultKey.id(in: name.account))].contains(name) else {
            guard let id = try keyID(name, in: txn) else { return nil }
            return try key(id, in: txn)
        }
        return try key(DefaultKey.id(in: name.account), in: txn).map(ParameterDefaultKey.record(like:))
    }

    /// The UUIDs of an account's keys, the default keys among them, in order.
    ///
    /// - Parameter last: Only those behind it; so in the other lists.
    package func keyUUIDs(of account: AccountID, after last: String = "", limit: Int = .max) throws -> [String] {
        var found: [String] = []
        try environment.read { txn in
            let prefix = KeyRow.key.of(account)
            try tables.keys.raw.forEach(prefix: prefix.span.bytes, from: .after(KeyRow.key.of(account, last)), in: txn) { key, _ in
                found.append(key.withUnsafeBytes { String(decoding: $0.dropFirst(prefix.count), as: UTF8.self) })
                return found.count < limit ? .continue : .stop
            }
        }
        for given in [DefaultKey.id(in: account).uuid, ParameterDefaultKey.id(in: account).uuid] where given > last {
            found.insert(given, at: found.firstIndex { $0 > given } ?? found.count)
        }
        return Array(found.prefix(limit))
    }

    /// Of all accounts.
    func keys(where isWanted: (KeyRecord) -> Bool) throws -> [KeyRecord] {
        try environment.read { txn in
            try keyRows([KeyRow.key.rawValue], in: txn) { reader throws(DecodingFailure) in
                let key = try reader.keyRecord()
                return isWanted(key) ? key : nil
            }
        }
    }

    /// By name, those of the default keys among them.
    package func aliases(of account: AccountID, after last: String = "", limit: Int = .max) throws -> [KeyAlias] {
        try environment.read { txn -> [KeyAlias] in
            var found: [KeyAlias] = try keyRows(KeyRow.alias.of(account), after: last, limit: limit, in: txn) { reader throws(DecodingFailure) in
                try reader.keyAlias()
            }
            for name in [DefaultKey.alias, ParameterDefaultKey.alias] where name > last {
                guard let given = try shownAlias(name, of: account, in: txn) else { continue }
                found.insert(given, at: found.firstIndex { $0.name > given.name } ?? found.count)
            }
            return Array(found.prefix(limit))
        }
    }

    package func alias(_ name: String, of account: AccountID) throws -> KeyAlias? {
        try environment.read { txn in try shownAlias(name, of: account, in: txn) }
    }

    private func shownAlias(_ name: String, of account: AccountID, in txn: borrowing some Transaction & ~Copyable) throws -> KeyAlias? {
        guard name == ParameterDefaultKey.alias else { return try alias(name, of: account, in: txn) }
        return try shownKey(.alias(account, name), in: txn).map { KeyAlias(name: name, key: $0.id, createdAt: $0.createdAt, changedAt: $0.createdAt) }
    }

    /// By id.
    package func grants(
        on key: KeyID, after last: String = "", limit: Int = .max, where isWanted: (KeyGrant) -> Bool = { _ in true }
    ) throws -> [KeyGrant] {
        try environment.read { txn in
            try keyRows(KeyRow.grant.of(key), after: last, limit: limit, in: txn) { reader throws(DecodingFailure) in
                let grant = try reader.keyGrant()
                return isWanted(grant) ? grant : nil
            }
        }
    }

    package func grant(_ id: String, on key: KeyID) throws -> KeyGrant? { try environment.read { txn in try grant(id, on: key, in: txn) } }

    /// What brings the keys, aliases and grants of an account from a revision to the newest one, in no order and without material.
    ///
    /// - Returns: Nil if ``AccountJournal`` does not know.
    package func keyChanges(of account: AccountID, after revision: UInt64) throws -> (revision: UInt64, changes: [KeyChange])? {
        try environment.read { txn -> (revision: UInt64, changes: [KeyChange])? in
            guard let newest = try accessRevision(of: account, in: txn),
                let rows = journal.rows(JournalRow.self, of: account, after: revision, through: newest)
            else { return nil }
            var changes: [KeyChange] = []
            for row in rows {
                switch row {
                case .key(let id): changes.append(try key(id, in: txn).map(KeyChange.key) ?? .destroy(id))
                case .alias(let name): changes.append(try alias(name, of: account, in: txn).map(KeyChange.alias) ?? .removeAlias(name))
                case .grant(let key, let id): changes.append(try grant(id, on: key, in: txn).map(KeyChange.grant) ?? .removeGrant(key, id: id))
                }
            }
            return (newest, changes)
        }
    }

    /// On the keys of all accounts.
    package func grants(retiredBy principal: String) throws -> [KeyGrant] {
        try environment.read { txn in
            try keyRows([KeyRow.grant.rawValue], in: txn) { reader throws(DecodingFailure) in
                let grant = try reader.keyGrant()
                return grant.retirer == principal ? grant : nil
            }
        }
    }

    // MARK: Material

    /// Whatever state the key is in; nil if it is deleted.
    package func material(_ generation: KeyGeneration) throws -> KeyMaterial? { try environment.read { txn in try material(generation, in: txn) } }

    /// What encrypts under a `KmsKeyId`; nil for the default key. No policy is asked.
    ///
    /// - Throws: ``KeyFailure``.
    package func material(ofKeyNamed text: String?, for account: AccountID) throws -> KeyMaterial? {
        guard let text, !DefaultKey.isMeant(by: text) else { return nil }
        return try usableMaterial(of: try KeyName(text, for: account, in: scope), nil)
    }

    /// What decrypts a value; nil for the default key. No policy is asked.
    ///
    /// - Throws: ``KeyFailure``.
    package func material(of value: EncryptedValue) throws -> KeyMaterial? {
        try KeyGeneration(reference: value.keyReference).map { try usableMaterial(of: .key($0.key), $0) }
    }

    private func usableMaterial(of name: KeyName, _ generation: KeyGeneration?) throws -> KeyMaterial {
        guard let key = try key(name)?.record, let material = try material(generation ?? key.newest) else { throw name.notFound(in: scope) }
        if let failure = key.failure(in: scope) { throw failure }
        return material
    }

    // MARK: Within a transaction

    package func material(_ generation: KeyGeneration, in txn: borrowing some Transaction & ~Copyable) throws -> KeyMaterial? {
        let reference = generation.reference
        guard let wrapped = try open(tables.keyMaterial, key: reference.utf8.span.bytes, in: txn) else { return nil }
        return try KeyMaterial(wrapped: wrapped, reference: reference, keyring: keyring)
    }

    /// Nil for an alias that is not there. Whether a key is, is not looked at.
    package func keyID(_ name: KeyName, in txn: borrowing some Transaction & ~Copyable) throws -> KeyID? {
        switch name {
        case .key(let id): return id
        case .alias(let account, DefaultKey.alias): return DefaultKey.id(in: account)
        case .alias(let account, let name): return try alias(name, of: account, in: txn)?.key
        }
    }

    private func alias(_ name: String, of account: AccountID, in txn: borrowing some Transaction & ~Copyable) throws -> KeyAlias? {
        guard name != DefaultKey.alias else {
            guard let key = try key(DefaultKey.id(in: account), in: txn) else { return nil }
            return KeyAlias(name: name, key: key.id, createdAt: key.createdAt, changedAt: key.createdAt)
        }
        let place = KeyRow.alias.of(account, name)
        guard name.utf8.count <= KeyAlias.nameBytesMax, let row = try open(tables.keys, key: place.span.bytes, in: txn) else { return nil }
        return try decode(keyRow: row) { reader throws(DecodingFailure) in try reader.keyAlias() }
    }

    private func grant(_ id: String, on key: KeyID, in txn: borrowing some Transaction & ~Copyable) throws -> KeyGrant? {
        let place = KeyRow.grant.of(key, id)
        guard id.utf8.count <= KeyGrant.idBytesMax, let row = try open(tables.keys, key: place.span.bytes, in: txn) else { return nil }
        return try decode(keyRow: row) { reader throws(DecodingFailure) in try reader.keyGrant() }
    }

    package func key(_ id: KeyID, in txn: borrowing some Transaction & ~Copyable) throws -> KeyRecord? {
        guard id.isDefault else {
            return try keyRows(KeyRow.key.of(id), in: txn) { reader throws(DecodingFailure) in try reader.keyRecord() }.first
        }
        guard let row = try open(tables.accounts, key: StateKeys.account(id.account).span.bytes, in: txn) else { return nil }
        let account = try decode(tables.accounts) { try AccountRecord(decoding: row.span.bytes) }
        return DefaultKey.record(id, createdAt: account.createdAt, in: scope)
    }

    func aliases(of account: AccountID, in txn: borrowing some Transaction & ~Copyable) throws -> [KeyAlias] {
        try keyRows(KeyRow.alias.of(account), in: txn) { reader throws(DecodingFailure) in try reader.keyAlias() }
    }

    func grants(on key: KeyID, in txn: borrowing some Transaction & ~Copyable) throws -> [KeyGrant] {
        try keyRows(KeyRow.grant.of(key), in: txn) { reader throws(DecodingFailure) in try reader.keyGrant() }
    }

    /// Nil for the row of an alias or a grant.
    package func key(inRow row: [UInt8], _ txn: borrowing ReadTransaction) throws -> KeyRecord? {
        guard row.first == KeyRow.key.rawValue, let opened = try open(tables.keys, key: row.span.bytes, in: txn) else { return nil }
        return try decode(keyRow: opened) { reader throws(DecodingFailure) in try reader.keyRecord() }
    }

    /// The key that an alias or a grant is for; nil for the row of a key.
    func key(namedByRow row: [UInt8], in txn: borrowing WriteTransaction) throws -> KeyID? {
        guard row.first != KeyRow.key.rawValue, let opened = try open(tables.keys, key: row.span.bytes, in: txn) else { return nil }
        return try decode(keyRow: opened) { reader throws(DecodingFailure) in
            row.first == KeyRow.alias.rawValue ? try reader.keyAlias().key : try reader.keyGrant().key
        }
    }

    private func keyRows<Row>(
        _ prefix: [UInt8], after last: String = "", limit: Int = .max, in txn: borrowing some Transaction & ~Copyable,
        _ read: (inout ByteReader) throws(DecodingFailure) -> Row?
    ) throws -> [Row] {
        var rows: [Row] = []
        let start: Start<[UInt8]> = last.isEmpty ? .edge : .after(prefix + Array(last.utf8))
        try tables.keys.raw.forEach(prefix: prefix.span.bytes, from: start, in: txn) { key, sealed in
            if let row = try decode(keyRow: try keyring.openRecord(sealed, table: tables.keys.name, key: key), read) { rows.append(row) }
            return rows.count < limit ? .continue : .stop
        }
        return rows
    }

    private func decode<Row>(keyRow row: [UInt8], _ read: (inout ByteReader) throws(DecodingFailure) -> Row) throws -> Row {
        try decode(tables.keys) { try ByteReader.decode(row.span.bytes, read) }
    }
}
