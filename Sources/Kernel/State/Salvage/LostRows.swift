/// The rows of one table that a salvage could not read.
package struct LostRows {
    /// Rows of unknown keys may be lost between these two, which were read. Nil is the table's edge.
    struct Gap {
        var after: [UInt8]?
        var before: [UInt8]?
    }

    /// Keys that are known to be lost.
    package internal(set) var keys: Set<[UInt8]> = []
    var gaps: [Gap] = []

    package var isEmpty: Bool { keys.isEmpty && gaps.isEmpty }

    /// Whether a row that is not there now may have been there.
    package func mayInclude(_ key: [UInt8]) -> Bool {
        keys.contains(key)
            || gaps.contains { $0.after?.lexicographicallyPrecedes(key) ?? true && $0.before.map(key.lexicographicallyPrecedes) ?? true }
    }
}

/// Follows the reading of one table, and notes the gaps between the rows that are kept.
struct GapTracker {
    private(set) var keptCount: UInt64 = 0
    private var gaps: [LostRows.Gap] = []
    private var lastKey: [UInt8]?
    private var isInGap = false

    mutating func skip() { isInGap = true }

    mutating func keep(_ key: [UInt8]) {
        if isInGap { gaps.append(LostRows.Gap(after: lastKey, before: key)) }
        (lastKey, isInGap) = (key, false)
        keptCount += 1
    }

    /// - Parameter isComplete: What the source's counts or checksums say; nil if it has none.
    func finish(isComplete: Bool?) -> LostRows {
        let found = gaps + (isInGap ? [LostRows.Gap(after: lastKey)] : [])
        guard let isComplete else { return LostRows(gaps: found) }
        return LostRows(gaps: isComplete ? [] : found.isEmpty ? [LostRows.Gap()] : found)
    }
}
