/// One table of the replicated state, as its owner declares it. Its name and its numbers are stored, and never change.
package final class TableDescription: Sendable {
    /// Opens what the rows of a table hold, and compares them with the tables that depend on it.
    package typealias Verify = @Sendable (StateStore) throws -> TableCheck

    /// Rows are sealed and hashed under it.
    package let name: String
    let place: UInt8
    let sweep: SweepRule?
    package let verify: Verify?
    let isSealed: Bool
    let isMirrored: Bool

    /// - Parameters:
    ///   - place: Snapshots hold the tables in this order. A new table takes the lowest free number, and has no rows below its level.
    ///   - sweep: How its rows come under new keys of the cluster. Nil only if nothing in them is sealed or wrapped.
    ///   - verify: What ``StateStore/checkRows()`` does besides opening each sealed row. Nil if that is enough.
    ///   - isSealed: Whether each row is a sealed record. By default those are the tables with a sweep.
    ///   - isMirrored: Whether each read is compared with a checksum of its row. Switch it off only for a table that is written very often, and
    ///     whose missing rows can grant nothing. Verification covers the table either way.
    package init(_ name: String, place: UInt8, sweep: SweepRule?, verify: Verify?, isSealed: Bool? = nil, isMirrored: Bool = true) {
        self.isSealed = isSealed ?? (sweep != nil)
        self.isMirrored = isMirrored
        self.name = name
        self.place = place
        self.sweep = sweep
        self.verify = verify
    }
}

/// What the verification of a table has counted.
package struct TableCheck: Equatable, Sendable {
    package var rowCount: Int
    /// Each was decrypted.
    package var valueCount: Int
    /// Values whose keys were destroyed on purpose.
    package var lostValueCount: Int

    package init(rowCount: Int, valueCount: Int, lostValueCount: Int) {
        (self.rowCount, self.valueCount, self.lostValueCount) = (rowCount, valueCount, lostValueCount)
    }
}
