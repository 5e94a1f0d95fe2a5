internal import Crypto
internal import Keyring
internal import LMDB
package import State

extension Salvage {
    private static let signingKeyLoss = "is lost; create a new signing or HMAC key, and have verifiers trust it"

    /// Whether a missing key may have been lost to damage rather than deleted.
    package var mayHaveLostKeys: Bool { !missingRows(store.tables.keys).isEmpty }

    /// Removes the remaining material, aliases and grants of lost keys. A key's policy is in the key's own row, so a
    /// key is either intact or lost.
    func salvageKeys() throws {
        let tables = store.tables
        reportLostRows(of: tables.keys, content: "KMS keys, aliases and grants")
        var survivingKeys = Set<KeyID>()
        var referencedMaterial = Set<[UInt8]>()
        for key in try store.kms.keys(where: { _ in true }) {
            try store.environment.write { txn in
                try recreateAccountRow(key.id.account, in: &txn)
                if key.spec != .symmetric, (try? store.kms.hasMaterial(key.id.signingReference, in: txn)) != true {
                    // With new material, the key would make signatures that its public key does not verify.
                    let row = KeyRecord.key(key.id).bytes
                    try tables.keys.raw.delete(row.span.bytes, in: &txn)
                    return reportLoss(key.id.arn(in: store.scope), Self.signingKeyLoss)
                }
                survivingKeys.insert(key.id)
                referencedMaterial.formUnion(key.materialReferences.map { StoredKeyMaterial.key(reference: $0).bytes })
                for generation in key.generations {
                    let reference = StoredKeyMaterial.key(reference: generation.reference).bytes
                    guard (try? store.kms.material(generation, in: txn)) == nil else { continue }
                    // Replace the lost material, so that the key and its other generations stay usable.
                    let wrapped = try store.keyring.wrapKeyMaterial(
                        .random(count: AESGCM.keyByteCount), reference: generation.reference)
                    try seal(wrapped, in: tables.keyMaterial, key: reference, &txn)
                    reportLoss(
                        key.id.arn(in: store.scope),
                        "generation \(generation.number) is lost, and with it all that it has encrypted")
                }
            }
        }
        try forEachKey(tables.keyMaterial) { reference, txn in
            guard !referencedMaterial.contains(reference) else { return }
            try tables.keyMaterial.raw.delete(reference.span.bytes, in: &txn)
            guard mayHaveLostKeys else { return }
            let text = String(decoding: reference, as: UTF8.self)
            if let key = KeyGeneration(reference: text)?.key {
                reportLoss(key.arn(in: store.scope), "is lost, and with it all that it has encrypted")
            } else if let key = KeyID(signingReference: text) {
                reportLoss(key.arn(in: store.scope), Self.signingKeyLoss)
            }
        }
        try forEachKey(tables.keys) { row, txn in
            guard let key = try store.kms.kmsKeyID(referencedByRow: row, in: txn), !key.isDefault,
                !survivingKeys.contains(key)
            else {
                return
            }
            try tables.keys.raw.delete(row.span.bytes, in: &txn)
        }
    }
}
