/// A table's number in the key rotation's sweep, which rewraps the tables in ascending order. The numbers are stored.
///
/// A table whose rows move to another table must come before it. ``accounts`` comes after all tables that nodes cache
/// by account revision.
package struct SweptTable: RawRepresentable, Hashable, Comparable, Sendable {
    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }

    package static func < (a: SweptTable, b: SweptTable) -> Bool { a.rawValue < b.rawValue }

    /// The lowest feature level at which the sweep visits the table. Nodes of earlier releases end the sweep before it.
    var level: FeatureLevel { rawValue > 23 ? .v0_10 : rawValue > 18 ? .v0_9 : .v0_1 }

    static let identities = SweptTable(rawValue: 1)
    static let accessKeys = SweptTable(rawValue: 2)
    static let accounts = SweptTable(rawValue: 5)
    static let cluster = SweptTable(rawValue: 6)
    static let nodes = SweptTable(rawValue: 7)
    static let joinTokens = SweptTable(rawValue: 8)
    static let audit = SweptTable(rawValue: 12)
}

/// The position of the sweep. No row before it holds anything under old keys.
package struct SweepCursor: Equatable, Sendable {
    static let start = SweepCursor(table: SweptTable(rawValue: 0))

    package var table: SweptTable
    /// The key of the next row; empty at the start of the table.
    var key: [UInt8] = []
    /// The number of the table's rows that the sweep has passed, for progress reports.
    var rowCount: UInt64 = 0

    func nextTable(in schema: Schema, at level: FeatureLevel) -> SweepCursor? {
        schema.sweeps.map(\.rule.number).first { $0 > table && $0.level <= level }.map { SweepCursor(table: $0) }
    }

    func precedes(_ other: SweepCursor) -> Bool {
        table == other.table ? key.lexicographicallyPrecedes(other.key) : table < other.table
    }
}
