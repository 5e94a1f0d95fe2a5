import Keyring
import LMDB

/// Thrown for a log entry whose keys are retired and already destroyed on this node. The entry has no effect, just as
/// on a node that can still decrypt it.
struct RetiredEntry: Error {}

extension StateStore {
    package func rekeying() throws -> Rekeying { try environment.read { txn in try rekeying(in: txn) } }

    /// Returns the number of rows before the cursor, and the total number of rows.
    package func progress(at cursor: SweepCursor) throws -> (done: Int, total: Int) {
        try environment.read { txn in
            var done = 0
            var total = 0
            for (table, rule) in schema.sweeps where rule.countsAsProgress {
                let count = try tables[table].raw.count(in: txn)
                total += count
                if rule.number <= cursor.table {
                    done += rule.number == cursor.table ? min(count, Int(cursor.rowCount)) : count
                }
            }
            return (done, total)
        }
    }

    func rekeying(in txn: borrowing some Transaction & ~Copyable) throws -> Rekeying {
        let state = try get(Rekeying.key, in: txn) ?? Rekeying()
        if let cursor = state.sweepCursor, !schema.sweptTables.contains(cursor.table) {
            throw StoreError.corrupted(table: tables.cluster.name)
        }
        return state
    }

    /// Sets the keyring's current term to that of a newly opened state.
    func activateStoredKeyTerm() throws {
        keyring.activate(term: try environment.read { txn in try position(in: txn).keyTerm })
    }

    /// Whether the committed state has retired the key of a log entry. A node destroys only retired keys.
    func isRetired(entry sealed: [UInt8]) throws -> Bool {
        try Keyring.term(ofWrapped: sealed.span.bytes) ?? .max < rekeying().oldestTerm
    }
}
