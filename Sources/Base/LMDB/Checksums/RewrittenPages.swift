import CLMDB

/// Estimates how many of its existing pages a write transaction has changed, which LMDB does not tell. Each stays in
/// memory until the commit, and is then written whole.
struct RewrittenPages {
    private struct Table {
        var scatteredChangeCount = 0
        /// The key of the last change without its low bits, if it was a row number.
        var lastRun = UInt64.max
    }

    /// Row numbers that differ only in this many low bits count as neighbours.
    private static let runBitCount: UInt64 = 5

    /// By table handle.
    private var tables: [Table]

    init(handleCount: Int = 0) { tables = Array(repeating: Table(), count: handleCount) }

    mutating func recordChange(_ key: UnsafeRawBufferPointer, in database: MDB_dbi) {
        if key.count == MemoryLayout<UInt64>.size {
            let run = key.loadUnaligned(as: UInt64.self).bigEndian >> Self.runBitCount
            guard exchange(&tables[Int(database)].lastRun, with: run) != run else { return }
        }
        tables[Int(database)].scatteredChangeCount += 1
    }

    mutating func removeAll() { self = RewrittenPages(handleCount: tables.count) }

    /// Assumes a page for each scattered change, until the table has no more pages.
    func byteCount(in transaction: OpaquePointer) -> Int {
        var byteCount = 0
        for (database, table) in tables.enumerated() where table.scatteredChangeCount > 0 {
            var tree = MDB_stat()
            // This fails only for a broken transaction, which cannot be committed.
            guard mdb_stat(transaction, MDB_dbi(database), &tree) == MDB_SUCCESS else { continue }
            byteCount += min(table.scatteredChangeCount, tree.ms_leaf_pages) * Int(tree.ms_psize)
        }
        return byteCount
    }
}
