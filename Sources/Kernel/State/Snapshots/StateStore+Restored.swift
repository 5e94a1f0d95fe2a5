package import ByteCodec
internal import Crypto
internal import Keyring
package import LMDB

extension StateStore {
    /// Removes a newly restored state's ability to act as the original cluster: it gets its own timeline and session
    /// key, the ``RestorePause`` begins, and each ``StateObserver`` updates its rows.
    ///
    /// Runs before the new cluster's log begins, and not as a mutation. Other nodes get these rows with their first
    /// snapshot.
    ///
    /// - Parameter isSalvaged: Whether rows may be lost. The timeline then inherits no entry for certain.
    /// - Parameter sharedIndex: The last entry that is certain to be the original's, if that is not the state's last.
    package func separateFromOriginal(
        isSalvaged: Bool = false, sharedIndex: UInt64? = nil, timelineID: TimelineID = .random()
    ) throws {
        try environment.write { txn in
            let forkIndex = isSalvaged ? 0 : try sharedIndex ?? position(in: txn).appliedIndex
            var timeline = try timeline(in: txn).forked(as: timelineID, at: forkIndex)
            timeline.role = .copy
            timeline.rejectedBy = nil
            try sealOutsideLog(TimelineRow(timeline), at: TimelineRow.key, &txn)
            let key = SessionKeys.Key(number: try sessionKeys(in: txn).current.number + 1, seed: SecureRandom.bytes(32))
            try sealOutsideLog(SessionKeys(current: key), at: SessionKeys.key, &txn)
            try sealOutsideLog(RestorePause(), at: RestorePause.key, &txn)
            for key in [RevertRecord.prefix, FormerMembersRow.prefix, RecoveryRecord.prefix] {
                _ = try tables.cluster.raw.delete(key.span.bytes, in: &txn)
            }
            for observer in schema.observers { try observer.separateFromOriginal(self, in: &txn) }
        }
        try environment.synchronize()
    }

    package func sealOutsideLog<Row>(_ row: Row, at key: RowKey<Row>, _ txn: inout WriteTransaction) throws {
        try sealOutsideLog(row.encoded, in: tables[Row.table], key: ShortBytes { $0.write(raw: key.bytes) }, &txn)
    }

    /// Stores a sealed row, bypassing the log and the state hash. Only for a restore and ``Salvage``.
    package func sealOutsideLog(_ row: [UInt8], in table: StateTable, key: ShortBytes, _ txn: inout WriteTransaction)
        throws
    {
        let position = try position(in: txn)
        let sealed = try keyring.sealRecord(
            row.span.bytes, table: table.name, key: key.span.bytes, revision: position.appliedIndex,
            term: position.keyTerm)
        try table.raw.put(key.span.bytes, sealed.span.bytes, in: &txn)
    }
}
