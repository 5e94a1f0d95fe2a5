internal import Keyring
internal import LMDB
internal import State

/// Two states of one cluster, which it compares one row at a time.
struct StateComparison {
    /// The decrypted contents of a row; nil in the state that lacks it.
    struct Row {
        let key: [UInt8]
        let restored: [UInt8]?
        let later: [UInt8]?
    }

    /// Gets a transaction of each state, for reading the rows that belong to the changed one.
    typealias Visitor = (Row, _ restored: borrowing ReadTransaction, _ later: borrowing ReadTransaction) throws -> Void

    let restored: StateStore
    let later: StateStore

    /// Visits the rows of a sealed table whose contents differ, in the order of their keys.
    func forEachChangedRow(of table: TableDescription, _ visit: Visitor) throws {
        try restored.environment.read { restoredTxn in
            try later.environment.read { laterTxn in
                var restoredCursor = try Cursor(restored.tables[table].raw, in: restoredTxn)
                var laterCursor = try Cursor(later.tables[table].raw, in: laterTxn)
                var nextRestored = try SealedRow(next: &restoredCursor)
                var nextLater = try SealedRow(next: &laterCursor)
                while let key = [nextRestored?.key, nextLater?.key].compactMap({ $0 })
                    .min(by: { $0.lexicographicallyPrecedes($1) })
                {
                    let restoredRow = nextRestored?.key == key ? nextRestored : nil
                    let laterRow = nextLater?.key == key ? nextLater : nil
                    if restoredRow != nil { nextRestored = try SealedRow(next: &restoredCursor) }
                    if laterRow != nil { nextLater = try SealedRow(next: &laterCursor) }
                    guard restoredRow != laterRow else { continue }
                    // A key rotation seals the same content again.
                    let row = Row(
                        key: key, restored: try restoredRow?.open(table, in: restored),
                        later: try laterRow?.open(table, in: later))
                    if row.restored != row.later { try visit(row, restoredTxn, laterTxn) }
                }
            }
        }
    }
}

private struct SealedRow: Equatable {
    let key: [UInt8]
    let value: [UInt8]

    init?(next cursor: inout Cursor) throws {
        guard let entry = try cursor.next() else { return nil }
        key = entry.key.withUnsafeBytes { [UInt8]($0) }
        value = entry.value.withUnsafeBytes { [UInt8]($0) }
    }

    func open(_ table: TableDescription, in store: StateStore) throws -> [UInt8] {
        try store.keyring.openRecord(value.span.bytes, table: table.name, key: key.span.bytes)
    }
}
