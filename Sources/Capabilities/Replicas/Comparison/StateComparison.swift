internal import Keyring
internal import LMDB
package import State

/// Compares every table of two states of one cluster, one row at a time.
package struct StateComparison {
    /// Gets the summaries of one subject, each nil in the state that lacks it.
    package typealias Visitor = (_ table: String, _ kept: RowSummary?, _ discarded: RowSummary?) -> Void

    private let kept: StateStore
    private let discarded: StateStore

    package init(kept: StateStore, discarded: StateStore) {
        self.kept = kept
        self.discarded = discarded
    }

    private static func rules(for table: TableDescription, in schema: Schema) -> [ComparisonRule] {
        (ComparisonRule.builtIn + schema.comparisonRules).filter { $0.table == table.name }
    }

    /// Visits the subjects whose summaries differ, in the order of their tables and keys.
    package func forEachChange(_ visit: Visitor) throws {
        try kept.environment.read { keptTxn in
            try discarded.environment.read { discardedTxn in
                for table in kept.schema.tables { try compare(table, keptTxn, discardedTxn, visit) }
            }
        }
    }

    private func compare(
        _ table: TableDescription, _ keptTxn: borrowing ReadTransaction, _ discardedTxn: borrowing ReadTransaction,
        _ visit: Visitor
    ) throws {
        let rules = Self.rules(for: table, in: kept.schema)
        if rules.contains(where: { $0.keyPrefix.isEmpty && $0.summarize == nil }) { return }
        var keptCursor = try Cursor(kept.tables[table].raw, in: keptTxn)
        var discardedCursor = try Cursor(discarded.tables[table].raw, in: discardedTxn)
        var nextKept = try StoredRow(next: &keptCursor)
        var nextDiscarded = try StoredRow(next: &discardedCursor)
        while let key = [nextKept?.key, nextDiscarded?.key].compactMap({ $0 })
            .min(by: { $0.lexicographicallyPrecedes($1) })
        {
            let keptRow = nextKept?.key == key ? nextKept : nil
            let discardedRow = nextDiscarded?.key == key ? nextDiscarded : nil
            if keptRow != nil { nextKept = try StoredRow(next: &keptCursor) }
            if discardedRow != nil { nextDiscarded = try StoredRow(next: &discardedCursor) }
            guard keptRow != discardedRow else { continue }
            let keptContent = try keptRow?.content(table, in: kept)
            let discardedContent = try discardedRow?.content(table, in: discarded)
            // A key rotation seals the same content again.
            guard keptContent != discardedContent else { continue }
            let matchingRules = rules.filter { key.starts(with: $0.keyPrefix) }
            var isUnderstood = !matchingRules.isEmpty
            for rule in matchingRules {
                guard let summarize = rule.summarize else { continue }
                do {
                    let keptSummary = try summarize(key, keptContent, kept, keptTxn)
                    let discardedSummary = try summarize(key, discardedContent, discarded, discardedTxn)
                    if keptSummary != discardedSummary { visit(table.name, keptSummary, discardedSummary) }
                } catch {
                    // One unreadable row must not hide the other changes, such as revoked keys.
                    isUnderstood = false
                }
            }
            guard !isUnderstood else { continue }
            let summarize = { RowSummary(unknownRow: $0, at: key, of: table.name) }
            visit(table.name, keptContent.map(summarize), discardedContent.map(summarize))
        }
    }
}

private struct StoredRow: Equatable {
    let key: [UInt8]
    let value: [UInt8]

    init?(next cursor: inout Cursor) throws {
        guard let entry = try cursor.next() else { return nil }
        key = entry.key.withUnsafeBytes { [UInt8]($0) }
        value = entry.value.withUnsafeBytes { [UInt8]($0) }
    }

    func content(_ table: TableDescription, in store: StateStore) throws -> [UInt8] {
        guard table.isSealed else { return value }
        return try store.keyring.openRecord(value.span.bytes, table: table.name, key: key.span.bytes)
    }
}
