package import ByteCodec
internal import Crypto
internal import Keyring
package import LMDB

extension StateStore {
    /// Takes the original's authority from a state that was just installed from a snapshot: it gets a session key of its own, the
    /// ``RestorePause`` begins, and each ``StateObserver`` does its part.
    ///
    /// Before the new cluster's log begins, and not by a mutation: that would have the snapshot's level, whose rules must not change. Other nodes
    /// get these rows with their first image. Releases before 0.9 keep them and ignore them.
    package func separateFromOriginal() throws {
        try environment.write { txn in
            let key = SessionKeys.Key(number: try sessionKeys(in: txn).current.number + 1, seed: SecureRandom.bytes(32))
            try sealOutsideLog(SessionKeys(current: key).encode(), in: tables.cluster, key: StateKeys.sessionKeys, &txn)
            try sealOutsideLog(RestorePause.row, in: tables.cluster, key: RestorePause.key, &txn)
            for observer in schema.observers { try observer.separateFromOriginal(self, in: &txn) }
        }
        try environment.synchronize()
    }

    /// Stores a sealed row past the log and the state hash. Only for ``separateFromOriginal()``.
    package func sealOutsideLog(_ row: [UInt8], in table: StateTable, key: ShortBytes, _ txn: inout WriteTransaction) throws {
        let position = try position(in: txn)
        let sealed = try keyring.sealRecord(
            row.span.bytes, table: table.name, key: key.span.bytes, revision: position.appliedIndex, term: position.keyTerm)
        try table.raw.put(key.span.bytes, sealed.span.bytes, in: &txn)
    }
}
