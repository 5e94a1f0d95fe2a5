internal import ByteCodec
internal import Keyring
package import LMDB

/// Buffers the ``PendingAuditRecords`` of calls in an open transaction, before they are written to their table. Under
/// load most are cleared before the commit, and so are never sealed, stored or deleted. The committed result is the
/// same as if each had been stored immediately.
///
/// An instance belongs to one transaction: call ``StateStore/store(_:in:)`` before the commit, and create a new
/// instance after an abort.
package final class DeferredPendingRecords {
    /// The inputs from which the row is built.
    struct RowInputs {
        let origin: MutationOrigin
        let command: Command
        let outcome: Outcome
        let index: UInt64
        let keyTerm: UInt32
    }

    var inputsByKey: [PendingAuditRecords.Key: RowInputs] = [:]

    package init() {}
}

extension StateStore {
    /// Writes the buffered pending records to their table. Call this only on the applier's thread.
    ///
    /// - Throws: `LMDBError` or `KeyringError`, after which the transaction must be aborted.
    package func store(_ deferred: DeferredPendingRecords, in txn: inout WriteTransaction) throws {
        var plaintext: [UInt8] = []
        // Order does not matter: each has its own row, and the state's hash already includes it.
        for (recordKey, entry) in deferred.inputsByKey {
            plaintext.removeAll(keepingCapacity: true)
            PendingAuditRecords(recordKey, entry.origin, for: entry.outcome, of: entry.command, systemEvents: []).write(
                to: &plaintext)
            let key = recordKey.bytes
            try tables.audit.raw.put(key.span.bytes, byteCount: Keyring.sealedByteCount(plaintext.count), in: &txn) {
                row in
                try keyring.sealRecord(
                    plaintext.span.bytes, table: tables.audit.name, key: key.span.bytes, revision: entry.index,
                    term: entry.keyTerm, into: row)
            }
        }
        deferred.inputsByKey.removeAll(keepingCapacity: true)
    }
}
