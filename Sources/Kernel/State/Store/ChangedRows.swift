import Synchronization

/// The keys of one table that were written since each ``TableIndex`` of it was last updated. It remembers none until it has an index.
///
/// In memory, and no part of the replicated state. Naming a row too many does no harm: that happens when a transaction is aborted.
///
/// Written by the apply thread; safe from any thread.
package final class ChangedRows: Sendable {
    /// When more rows change between two looks, the index reads the whole table again.
    static let countMax = 65_536

    private struct State {
        /// The ``RowGroup`` of the index.
        var reader: ObjectIdentifier?
        /// Each with the log index of its last change; nil while nobody looks.
        var keys: [[UInt8]: UInt64]?
        /// Changes up to this log index may be missing from `keys`.
        var gap: UInt64? = 0
    }

    /// One for each index. The first has no reader, and is what a new index starts with.
    private let states = Mutex([State()])

    /// The entry at `index` writes or deletes the row, or changes another row that decides its groups.
    package func note(_ key: RawSpan, at index: UInt64) {
        states.withLock { states in
            for place in states.indices {
                guard let count = states[place].keys?.count, count < Self.countMax else {
                    states[place].keys = nil
                    states[place].gap = index
                    continue
                }
                states[place].keys?[key.withUnsafeBytes { [UInt8]($0) }] = index
            }
        }
    }

    /// Any row may differ in the state of that index.
    func noteAll(at index: UInt64) { states.withLock { $0 = [State(reader: nil, keys: nil, gap: index)] } }

    /// The rows to read again in the state that is committed up to `index`. Changes beyond that index are named next time, too.
    ///
    /// - Returns: Nil for all rows.
    func take(through index: UInt64, for reader: ObjectIdentifier = ObjectIdentifier(Never.self)) -> [[UInt8]]? {
        states.withLock { states -> [[UInt8]]? in
            let place = states.firstIndex { $0.reader == reader } ?? states.count
            if place == states.count {
                let gap = states[0].gap
                states.append(State(reader: reader, keys: nil, gap: gap))
            }
            let keys = states[place].keys ?? [:]
            states[place].keys = keys.filter { $0.value > index }
            guard let gap = states[place].gap else { return Array(keys.keys) }
            if gap <= index { states[place].gap = nil }
            return nil
        }
    }
}
