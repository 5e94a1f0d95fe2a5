import Keyring
import LMDB

/// Copies the trustworthy rows from a damaged source.
extension Salvage {
    /// Longer values are not searched for a flipped bit, since the search takes time quadratic in their length.
    private static let correctedByteCountMax = 8_192
    /// After this many failed searches, the damage is assumed to be worse than single bit flips.
    private static let failedCorrectionsMax = 20

    /// Reads the state file of a stopped node.
    ///
    /// - Throws: ``StateDamage`` if even the file's header is unreadable; `LMDBError`.
    package func read(stateDirectory path: String) throws {
        let reader = try StateDamage.translating { try FileReader.salvaging(path) }
        let writer = BatchWriter(store)
        // A damaged table name makes that table look empty. Without checksums, any empty table could be the affected
        // one.
        let hasUnknownTable =
            !reader.hasChecksums && reader.nonEmptyTables.contains { store.schema.table(named: $0) == nil }
        for table in store.schema.tables where table !== TableDescription.meta {
            if hasUnknownTable, !reader.nonEmptyTables.contains(table.name) {
                lostRows[table.name] = GapTracker().finish(isComplete: false)
                continue
            }
            let isIntact = try reader.salvageRows(of: table.name, skip: {}) { _, _ in }
            // The per-row checksums list exactly the rows that should exist, even where a stale page has reappeared.
            var expectedChecksums = isIntact == false ? try reader.rowChecksums(of: table.name) : nil
            var tracker = GapTracker()
            var failedCorrections = 0
            var hasUnreadRows = false
            _ = try reader.salvageRows(of: table.name, skip: { tracker.recordSkippedRow() }) { key, value in
                guard let row = authenticatedRow(key, value, of: table, failedCorrections: &failedCorrections),
                    expectedChecksums == nil
                        || expectedChecksums?[row.key]
                            == FileReader.checksum(key: row.key.span.bytes, value: row.value.span.bytes)
                else {
                    hasUnreadRows = true
                    return tracker.recordSkippedRow()
                }
                expectedChecksums?[row.key] = nil
                tracker.recordKeptRow(row.key)
                try writer.put(row.key.span.bytes, row.value.span.bytes, in: table)
            }
            lostRows[table.name] =
                expectedChecksums.map { LostRows(keys: Set($0.keys)) }
                ?? tracker.finish(isComplete: hasUnreadRows ? false : isIntact)
        }
        try writer.commit()
        var storedPosition: MachinePosition?
        let isMetaIntact = try reader.salvageRows(of: TableDescription.meta.name, skip: {}) { key, value in
            if key.array == MachinePosition.key { storedPosition = try? MachinePosition(decoding: value) }
        }
        try repair(storedPosition: isMetaIntact == false ? nil : storedPosition)
    }

    /// Returns the partition and region of a backup's cluster, from its authenticated header.
    package static func scope(of backup: Backup) throws -> ARNScope {
        try SnapshotReader(path: backup.path, offset: backup.snapshotOffset, keyring: backup.keyring).head.header.scope
    }

    /// Reads a backup that was altered or truncated, or that holds a damaged state.
    package func read(_ backup: Backup) throws {
        let reader = try SnapshotReader(path: backup.path, offset: backup.snapshotOffset, keyring: backup.keyring)
        try store.schema.checkTables(ofSnapshot: reader.tables)
        let tables = reader.tables.compactMap(store.schema.table(named:))
        let writer = BatchWriter(store)
        var trackers = Array(repeating: GapTracker(), count: tables.count)
        var currentTableIndex = 0
        var failedCorrections = 0
        var isInGap = false
        var storedPosition = MachinePosition?.none
        // A gap may span several tables.
        func closeGap(at tableIndex: Int) {
            if isInGap {
                for spanned in min(currentTableIndex, tableIndex)...max(currentTableIndex, tableIndex) {
                    trackers[spanned].recordSkippedRow()
                }
            }
            currentTableIndex = tableIndex
            isInGap = false
        }
        let counts = try reader.salvageRows(skip: { isInGap = true }) { tableIndex, key, value, isAuthentic in
            let table = tables[tableIndex]
            // Among unsealed rows, only values and indexes are accepted from an altered frame, since the salvage steps
            // check or rebuild those.
            let isCheckedLater = table.isSealed || !table.hasRowChecksums && table !== TableDescription.meta
            guard isAuthentic || isCheckedLater,
                let row = authenticatedRow(key, value, of: table, failedCorrections: &failedCorrections)
            else {
                isInGap = true
                return
            }
            if table.isSealed || isAuthentic { closeGap(at: tableIndex) }
            trackers[tableIndex].recordKeptRow(row.key)
            if table !== TableDescription.meta {
                return try writer.put(row.key.span.bytes, row.value.span.bytes, in: table)
            }
            if row.key == MachinePosition.key { storedPosition = try? MachinePosition(decoding: value) }
        }
        closeGap(at: tables.count - 1)
        try writer.commit()
        for (tableIndex, table) in tables.enumerated() {
            let isComplete = counts.map {
                $0.indices.contains(tableIndex) && $0[tableIndex] == trackers[tableIndex].keptRowCount
            }
            lostRows[table.name] = trackers[tableIndex].finish(isComplete: isComplete)
        }
        try repair(storedPosition: storedPosition)
    }

    /// - Returns: The row, with a single flipped bit corrected if that makes it authenticate. Nil for a sealed row that
    ///   cannot be decrypted.
    private func authenticatedRow(
        _ key: RawSpan, _ value: RawSpan, of table: TableDescription, failedCorrections: inout Int
    ) -> (key: [UInt8], value: [UInt8])? {
        guard (1...RawTable.keyByteCountMax).contains(key.byteCount) else { return nil }
        var key = key.array
        var value = value.array
        var plaintext = [UInt8]()
        guard table.isSealed else { return (key, value) }
        func decrypts() -> Bool {
            (try? store.keyring.openRecord(value.span.bytes, table: table.name, key: key.span.bytes, into: &plaintext))
                != nil
        }
        func flip(_ bit: Int) {
            if bit / 8 < key.count {
                key[bit / 8] ^= 1 << (bit % 8)
            } else {
                value[bit / 8 - key.count] ^= 1 << (bit % 8)
            }
        }
        func correctBitFlip() -> Bool {
            guard failedCorrections < Self.failedCorrectionsMax else { return false }
            for bit in 0..<8 * (key.count + (value.count <= Self.correctedByteCountMax ? value.count : 0)) {
                flip(bit)
                if decrypts() { return true }
                flip(bit)
            }
            failedCorrections += 1
            return false
        }
        guard decrypts() || correctBitFlip() else { return nil }
        revisionMax = max(revisionMax, store.keyring.recordRevision(value.span.bytes) ?? 0)
        keyTermMax = max(keyTermMax, Keyring.term(ofRecord: value.span.bytes) ?? 1)
        return (key, value)
    }
}
