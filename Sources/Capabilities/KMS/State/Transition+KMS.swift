import ByteCodec
import Keyring
internal import LMDB
internal import State

/// Applies changes to KMS keys and their material, aliases and grants.
extension Transition {
    mutating func execute(_ command: ChangeKeys, in txn: inout WriteTransaction) throws -> Outcome {
        try requireCurrent(command.basis, in: txn)
        for change in command.changes { try applyKeyChange(change, in: &txn) }
        try advanceAccountRevision(in: &txn)
        return .done
    }

    private mutating func applyKeyChange(_ change: KeyChange, in txn: inout WriteTransaction) throws {
        if let row = change.journalRow { store.journal.recordChange(row, of: mutation.account, at: index) }
        switch change {
        case .key(let key): try seal(keyRow: KeyRowKind.key.rowKey(key.id), in: &txn) { $0.write(key) }
        case .alias(let alias):
            try seal(keyRow: KeyRowKind.alias.rowKey(mutation.account, alias.name), in: &txn) { $0.write(alias) }
        case .grant(let grant):
            try seal(keyRow: KeyRowKind.grant.rowKey(grant.key, grant.id), in: &txn) { $0.write(grant) }
        case .removeAlias(let name): try delete(keyRow: KeyRowKind.alias.rowKey(mutation.account, name), in: &txn)
        case .removeGrant(let key, let id): try delete(keyRow: KeyRowKind.grant.rowKey(key, id), in: &txn)
        case .destroy(let id): try destroy(id, in: &txn)
        case .material(let generation, let wrapped):
            let reference = generation.reference
            try seal(tables.keyMaterial, key: reference.utf8.span.bytes, plaintext: wrapped.span.bytes, in: &txn)
            if generation.number > 1 { recordSystemEvent(.rotateKey, onKey: generation.key) }
        }
    }

    private mutating func destroy(_ id: KeyID, in txn: inout WriteTransaction) throws {
        guard let key = try store.kms.key(id, in: txn) else { return }
        for alias in try store.kms.aliases(of: id.account, in: txn) where alias.key == id {
            try applyKeyChange(.removeAlias(alias.name), in: &txn)
        }
        for grant in try store.kms.grants(on: id, in: txn) {
            try applyKeyChange(.removeGrant(id, id: grant.id), in: &txn)
        }
        for reference in key.generations.map(\.reference) {
            try delete(tables.keyMaterial, key: reference.utf8.span.bytes, in: &txn)
        }
        try delete(keyRow: KeyRowKind.key.rowKey(id), in: &txn)
        recordSystemEvent(.deleteKey, onKey: id)
        try requestKeyRotation(in: &txn)
    }

    private mutating func recordSystemEvent(_ action: KMSAuditAction, onKey key: KeyID) {
        let scope = store.scope
        recordSystemEvent(action, of: "kms") { $0.add(key: .key(key), in: scope) }
    }

    private mutating func seal(keyRow: [UInt8], in txn: inout WriteTransaction, _ encode: (inout [UInt8]) -> Void)
        throws
    {
        try seal(tables.keys, key: keyRow.span.bytes, in: &txn, encode)
    }

    private mutating func delete(keyRow: [UInt8], in txn: inout WriteTransaction) throws {
        try delete(tables.keys, key: keyRow.span.bytes, in: &txn)
    }
}

/// Identifies a changed row in the ``AccountJournal``.
enum KeyJournalRow: Hashable, Sendable {
    case key(KeyID)
    case alias(String)
    case grant(KeyID, id: String)
}

extension KeyChange {
    fileprivate var journalRow: KeyJournalRow? {
        switch self {
        case .key(let key): .key(key.id)
        case .destroy(let id): .key(id)
        case .alias(let alias): .alias(alias.name)
        case .removeAlias(let name): .alias(name)
        case .grant(let grant): .grant(grant.key, id: grant.id)
        case .removeGrant(let key, let id): .grant(key, id: id)
        case .material: nil
        }
    }
}
