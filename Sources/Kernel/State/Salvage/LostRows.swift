/// The rows of one table that a salvage could not read.
package struct LostRows {
    /// A range between two readable rows, in which rows with unknown keys may be lost. Nil stands for the start or end
    /// of the table.
    struct Gap {
        var after: [UInt8]?
        var before: [UInt8]?
    }

    /// Keys that are known to be lost.
    package internal(set) var keys: Set<[UInt8]> = []
    var gaps: [Gap] = []

    package var isEmpty: Bool { keys.isEmpty && gaps.isEmpty }

    /// Whether a missing row with this key may be among the lost rows.
    package func mayInclude(_ key: [UInt8]) -> Bool {
        keys.contains(key)
            || gaps.contains {
                $0.after?.lexicographicallyPrecedes(key) ?? true && $0.before.map(key.lexicographicallyPrecedes) ?? true
            }
    }
}

/// Records the gaps between the kept rows while one table is being read.
struct GapTracker {
    private(set) var keptRowCount: UInt64 = 0
    private var gaps: [LostRows.Gap] = []
    private var lastKey: [UInt8]?
    private var isInGap = false

    mutating func recordSkippedRow() { isInGap = true }

    mutating func recordKeptRow(_ key: [UInt8]) {
        if isInGap { gaps.append(LostRows.Gap(after: lastKey, before: key)) }
        lastKey = key
        isInGap = false
        keptRowCount += 1
    }

    /// - Parameter isComplete: Whether the source's counts or checksums show that every row was read; nil if it has
    ///   neither.
    func finish(isComplete: Bool?) -> LostRows {
        let allGaps = gaps + (isInGap ? [LostRows.Gap(after: lastKey)] : [])
        guard let isComplete else { return LostRows(gaps: allGaps) }
        return LostRows(gaps: isComplete ? [] : allGaps.isEmpty ? [LostRows.Gap()] : allGaps)
    }
}
