internal import ByteCodec
internal import Keyring
package import LMDB
package import State

/// Rewraps the data keys of values during a rotation of the cluster's keys.
extension SweepRule {
    /// Reseals a secret's row, and rewraps the data keys of its values in the same step.
    static let secretsWithDataKeys = SweepRule(.secrets, allowsConcurrentReads: true) { key, store, txn in
        (try? store.secrets.record(row: key, in: txn)).map { "a value of \(store.secrets.arn(of: $0))" }
    } rewrap: { row, transition, txn in
        let (plaintext, cost) = try transition.reseal(row, in: &txn)
        return cost + (try transition.rewrapDataKeys(of: try SecretRecord(decoding: plaintext.span.bytes), in: &txn))
    }

    /// Values are rewrapped together with their secret, so this rule only verifies that none was missed.
    static let verifyValuesRewrapped = SweepRule(
        .values, allowsConcurrentReads: true, countsAsProgress: false,
        rewrap: { row, transition, _ in
            let bytes = row.bytes
            let value = try ValueRow.value(decoding: bytes.span.bytes)
            guard !transition.isWrappedUnderOldTerm(value.wrappedDataKey.span.bytes) else {
                throw StoreError.corrupted(table: row.table.name)
            }
            return 0
        })
}

extension Transition {
    /// Rewraps the data keys of all of a secret's values under the current cluster keys.
    ///
    /// - Returns: The cost of the work, in the units of ``SweepCost``.
    package mutating func rewrapDataKeys(of secret: SecretRecord, in txn: inout WriteTransaction) throws -> Int {
        var record = secret
        try store.secrets.loadVersions(into: &record, in: txn)
        let arn = arn(record).description
        var cost = record.versions.count * SweepCost.visitRow
        for version in record.versions {
            guard let oldValue = try store.secrets.encryptedValue(of: version, in: txn),
                isWrappedUnderOldTerm(oldValue.wrappedDataKey.span.bytes)
            else { continue }
            try replaceValue(
                of: version,
                by: try store.secrets.valueCipher.rewrapped(oldValue, of: version, arn: arn, term: keyTerm),
                in: &txn)
            cost += SweepCost.rewrapKey - SweepCost.visitRow + oldValue.ciphertext.count / SweepCost.bytesPerUnit
        }
        return cost
    }
}
