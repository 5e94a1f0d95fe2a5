internal import Keyring

/// Images on disk, without a state to install them in. Safe from any thread.
package enum SnapshotFile {
    /// Reads the whole file and checks everything that ``StateStore/install(snapshot:)`` does but for partition and region. Holds one
    /// frame at a time in memory.
    static func verify(_ path: String, keyring: Keyring, schema: Schema) throws(SnapshotError) -> SnapshotSummary {
        try verify(try SnapshotReader(path: path, keyring: keyring), schema: schema)
    }

    /// - Parameter opensRows: Also opens every sealed row, since an earlier release may have saved damaged ones.
    static func verify(_ reader: SnapshotReader, schema: Schema, opensRows: Bool = true) throws(SnapshotError) -> SnapshotSummary {
        try schema.checkTables(ofSnapshot: reader.tables)
        let isOpened = reader.tables.map { opensRows && schema.table(named: $0)?.isSealed == true }
        var plaintext: [UInt8] = []
        do {
            return try reader.readRows { number, key, value in
                guard isOpened[number], (try? reader.keyring.openRecord(value, table: reader.tables[number], key: key, into: &plaintext)) == nil
                else { return }
                throw SnapshotError.damagedState(StateDamage(unopenedRow: key, of: reader.tables[number]).cause)
            }
        } catch let error as SnapshotError {
            throw error
        } catch {
            preconditionFailure("the visitor throws nothing else")
        }
    }
}
