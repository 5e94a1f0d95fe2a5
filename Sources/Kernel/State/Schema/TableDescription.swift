/// The declaration of one table of the replicated state. Its name and numbers are stored, and must never change.
package final class TableDescription: Sendable {
    /// Decrypts the contents of a table's rows, and checks them against the tables that depend on it.
    package typealias Verify = @Sendable (StateStore) throws -> TableCheck

    /// The table's name, which is an input to the sealing and hashing of its rows.
    package let name: String
    let snapshotOrder: UInt8
    let sweep: SweepRule?
    package let verify: Verify?
    package let isSealed: Bool
    let hasRowChecksums: Bool

    /// - Parameter snapshotOrder: The table's position in snapshots. A new table takes the lowest free number, and must
    ///   have no rows below its feature level.
    /// - Parameter sweep: How a key rotation rewraps the rows. Nil only if nothing in them is sealed or wrapped.
    /// - Parameter verify: What ``StateStore/checkRows()`` does besides decrypting each sealed row. Nil if that is
    ///   enough.
    /// - Parameter isSealed: Whether each row is a sealed record. Defaults to true for tables with a sweep.
    /// - Parameter hasRowChecksums: Whether each read is checked against a checksum of its row. Disable it only for a
    ///   table that is written very often, and whose missing rows cannot grant access. Verification covers the table
    ///   either way.
    package init(
        _ name: String, snapshotOrder: UInt8, sweep: SweepRule?, verify: Verify?, isSealed: Bool? = nil,
        hasRowChecksums: Bool = true
    ) {
        self.isSealed = isSealed ?? (sweep != nil)
        self.hasRowChecksums = hasRowChecksums
        self.name = name
        self.snapshotOrder = snapshotOrder
        self.sweep = sweep
        self.verify = verify
    }
}

/// The counts from the verification of a table.
package struct TableCheck: Equatable, Sendable {
    package var rowCount: Int
    /// The number of values, each of which was decrypted.
    package var valueCount: Int
    /// The number of values whose keys were destroyed on purpose.
    package var destroyedValueCount: Int

    package init(rowCount: Int, valueCount: Int, destroyedValueCount: Int) {
        self.rowCount = rowCount
        self.valueCount = valueCount
        self.destroyedValueCount = destroyedValueCount
    }
}
