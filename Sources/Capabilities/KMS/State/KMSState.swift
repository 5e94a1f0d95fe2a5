internal import ByteCodec
internal import Keyring
internal import LMDB
package import State

/// The commands and tables that KMS adds to the replicated state.
package enum KMSState {
    package static let description = StateDescription(
        commands: [ChangeKeys.self], tables: [.keys, .keyMaterial],
        rows: [KeyRecord.self, KeyAlias.self, KeyGrant.self, StoredKeyMaterial.self], salvage: { try $0.salvageKeys() },
        listOverdueDeletions: { store, time, limit in
            try store.kms.keys { $0.isDeletionDue(by: time) }.prefix(limit).map {
                OverdueDeletion(.key, arn: $0.id.arn(in: store.scope))
            }
        })
}

extension StateTables {
    var keys: StateTable { self[.keys] }
    var keyMaterial: StateTable { self[.keyMaterial] }
}

extension TableDescription {
    /// Holds each ``KeyRecord``, ``KeyAlias`` and ``KeyGrant``.
    package static let keys = TableDescription("keys", snapshotOrder: 23, sweep: .sealed(.keys), verify: nil)
    /// ``KeyGeneration/reference`` or ``KeyID/signingReference`` -> sealed ``StoredKeyMaterial``.
    static let keyMaterial = TableDescription(
        "keyMaterial", snapshotOrder: 24,
        sweep: .sealed(.keyMaterial) { row, key, transition in try transition.rewrap(material: row, at: key) },
        verify: { try $0.kms.verifyAllMaterial() })
}

extension SweptTable {
    static let keyMaterial = SweptTable(rawValue: 3)
    static let keys = SweptTable(rawValue: 4)
}

extension Transition {
    fileprivate func rewrap(material row: [UInt8], at key: [UInt8]) throws -> [UInt8] {
        guard isWrappedUnderOldTerm(row.span.bytes) else { return row }
        return try store.keyring.rewrapKeyMaterial(row, reference: String(decoding: key, as: UTF8.self), term: keyTerm)
    }
}

extension KeyQueries {
    /// Unwraps all material of every key.
    fileprivate func verifyAllMaterial() throws -> TableCheck {
        let references = try keys(where: { _ in true }).flatMap(\.materialReferences)
        for reference in references {
            guard try store.environment.read({ txn in try hasMaterial(reference, in: txn) }) else {
                throw StoreError.corrupted(table: store.tables.keyMaterial.name)
            }
        }
        return TableCheck(rowCount: references.count, valueCount: references.count, destroyedValueCount: 0)
    }
}
