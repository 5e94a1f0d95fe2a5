import Synchronization

/// Tracks the keys of one table that were written since each of its indexes, such as a ``TableIndex``, was last updated. Tracks nothing
/// until the table has an index.
///
/// Held in memory, not part of the replicated state. An extra key is harmless; that happens when a transaction is
/// aborted.
///
/// Written by the apply thread; thread-safe.
package final class ChangedRows: Sendable {
    /// If more rows than this change between two updates, the index rereads the whole table.
    static let countMax = 65_536

    private struct State {
        /// The ``RowGroup`` of the index.
        var groupType: ObjectIdentifier?
        /// The changed keys, each with the log index of its last change; nil while they are not tracked.
        var keys: [[UInt8]: UInt64]?
        /// Changes up to this log index may be missing from `keys`.
        var untrackedUpToIndex: UInt64? = 0
    }

    /// One state per index. The first has no group type, and is the template for new indexes.
    private let states = Mutex([State()])

    /// Records that the log entry at `index` writes or deletes the row, or changes another row that determines its
    /// groups.
    package func recordChange(_ key: RawSpan, at index: UInt64) {
        states.withLock { states in
            for slot in states.indices {
                guard let count = states[slot].keys?.count, count < Self.countMax else {
                    states[slot].keys = nil
                    states[slot].untrackedUpToIndex = index
                    continue
                }
                states[slot].keys?[key.withUnsafeBytes { [UInt8]($0) }] = index
            }
        }
    }

    /// Records that any row may have changed at this log index.
    package func invalidateAll(at index: UInt64) {
        states.withLock { $0 = [State(groupType: nil, keys: nil, untrackedUpToIndex: index)] }
    }

    /// Returns the keys to reread in the state that is committed up to `index`. Keys changed after that index are
    /// returned by the next call too.
    ///
    /// - Returns: Nil if all rows must be reread.
    package func takeKeys(through index: UInt64, for groupType: ObjectIdentifier = ObjectIdentifier(Never.self))
        -> [[UInt8]]?
    {
        states.withLock { states -> [[UInt8]]? in
            let slot = states.firstIndex { $0.groupType == groupType } ?? states.count
            if slot == states.count {
                let gap = states[0].untrackedUpToIndex
                states.append(State(groupType: groupType, keys: nil, untrackedUpToIndex: gap))
            }
            let keys = states[slot].keys ?? [:]
            states[slot].keys = keys.filter { $0.value > index }
            guard let gap = states[slot].untrackedUpToIndex else { return Array(keys.keys) }
            if gap <= index { states[slot].untrackedUpToIndex = nil }
            return nil
        }
    }
}
