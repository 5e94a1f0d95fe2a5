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
        case .key(let key): try put(key, at: KeyRecord.key(key.id), in: &txn)
        case .alias(let alias): try put(alias, at: KeyAlias.key(alias.name, of: mutation.account), in: &txn)
        case .grant(let grant): try put(grant, at: KeyGrant.key(grant.id, on: grant.key), in: &txn)
        case .removeAlias(let name): try delete(KeyAlias.key(name, of: mutation.account), in: &txn)
        case .removeGrant(let key, let id): try delete(KeyGrant.key(id, on: key), in: &txn)
        case .destroy(let id): try destroy(id, in: &txn)
        case .material(let generation, let wrapped):
            let key = StoredKeyMaterial.key(reference: generation.reference)
            try put(StoredKeyMaterial(wrapped: wrapped), at: key, in: &txn)
            if generation.number > 1 { recordSystemEvent(.rotateKey, onKey: generation.key) }
        case .signingMaterial(let id, let wrapped):
            try put(
                StoredKeyMaterial(wrapped: wrapped), at: StoredKeyMaterial.key(reference: id.signingReference), in: &txn
            )
        }
    }

    private mutating func destroy(_ id: KeyID, in txn: inout WriteTransaction) throws {
        guard let key = try store.kms.key(id, in: txn) else { return }
        for alias in try store.kms.aliases(of: id.account, in: txn) where alias.key == id {
            try applyKeyChange(.removeAlias(alias.name), in: &txn)
        }
        for grant in try store.rows(KeyGrant.all(on: id), in: txn) {
            try applyKeyChange(.removeGrant(id, id: grant.id), in: &txn)
        }
        for reference in key.materialReferences { try delete(StoredKeyMaterial.key(reference: reference), in: &txn) }
        try delete(KeyRecord.key(id), in: &txn)
        recordSystemEvent(.deleteKey, onKey: id)
        try requestKeyRotation(in: &txn)
    }

    private mutating func recordSystemEvent(_ action: KMSAuditAction, onKey key: KeyID) {
        let scope = store.scope
        recordSystemEvent(action, of: "kms") { $0.add(key: .key(key), in: scope) }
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
        case .material, .signingMaterial: nil
        }
    }
}
