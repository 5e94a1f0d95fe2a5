internal import Keyring

/// Verifies snapshots on disk without installing them. Thread-safe.
package enum SnapshotFile {
    /// Reads the whole file and checks everything that an installation does, except for partition and
    /// region. Holds one frame in memory at a time.
    static func verify(_ path: String, keyring: Keyring, schema: Schema) throws(SnapshotError) -> SnapshotSummary {
        try verify(try SnapshotReader(path: path, keyring: keyring), schema: schema)
    }

    /// - Parameter decryptsRows: Whether to decrypt every sealed row too, since an earlier release may have saved
    ///   damaged rows.
    static func verify(_ reader: SnapshotReader, schema: Schema, decryptsRows: Bool = true) throws(SnapshotError)
        -> SnapshotSummary
    {
        try schema.checkTables(ofSnapshot: reader.tables)
        let shouldDecrypt = reader.tables.map { decryptsRows && schema.table(named: $0)?.isSealed == true }
        var plaintext: [UInt8] = []
        do {
            return try reader.readRows { tableIndex, key, value in
                guard shouldDecrypt[tableIndex],
                    (try? reader.keyring.openRecord(value, table: reader.tables[tableIndex], key: key, into: &plaintext))
                        == nil
                else { return }
                throw SnapshotError.damagedState(
                    StateDamage(undecryptableRow: key, of: reader.tables[tableIndex]).cause)
            }
        } catch let error as SnapshotError {
            throw error
        } catch {
            preconditionFailure("the visitor throws nothing else")
        }
    }
}
