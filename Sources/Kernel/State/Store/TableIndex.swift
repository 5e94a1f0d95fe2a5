package import LMDB
import Synchronization

/// Classifies the rows of one table into groups, such as "failing rotations of this account".
package protocol RowGroup: Hashable, Sendable {
    static var table: TableDescription { get }

    /// Returns the row's groups, each with the time that orders the row within that group. The result must not depend
    /// on a clock.
    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
}

/// An index of a table's rows by group and time, so that findings and metrics need not read a row for each secret.
///
/// Each node keeps its own index in memory. It reads the whole table on first use and after a snapshot is installed,
/// and otherwise only the ``ChangedRows``. It therefore needs no feature level, and covers rows that older releases
/// stored.
package struct TableIndex<Group: RowGroup>: Sendable {
    package struct Entry: Comparable, Sendable {
        package let time: Timestamp
        package let key: [UInt8]

        package static func < (a: Entry, b: Entry) -> Bool {
            a.time == b.time ? a.key.lexicographicallyPrecedes(b.key) : a.time < b.time
        }
    }

    /// Oldest first. No group is empty.
    package private(set) var entries: [Group: [Entry]] = [:]
    /// How many rows the index has read so far.
    package private(set) var readCount = 0
    private var groupsByRow: [[UInt8]: [(group: Group, time: Timestamp)]] = [:]

    /// The rows of a group with a time before `end`, oldest first.
    package func entries(of group: Group, before end: Timestamp) -> ArraySlice<Entry> {
        let all = entries[group] ?? []
        return all.prefix(Self.lowerBound(of: Entry(time: end, key: []), in: all))
    }

    /// Returns the row's time in the group; nil if the row is not in the group.
    package func time(of key: [UInt8], in group: Group) -> Timestamp? {
        groupsByRow[key]?.first { $0.group == group }?.time
    }

    fileprivate mutating func update(_ table: StateTable, of store: StateStore, _ txn: borrowing ReadTransaction) throws
    {
        let changed = table.changedRows.takeKeys(
            through: try store.position(in: txn).appliedIndex, for: ObjectIdentifier(Group.self))
        guard let keys = changed else { return try load(table, of: store, txn) }
        for key in keys {
            readCount += 1
            var groups: [Group: Timestamp] = [:]
            if let value = try table.raw.get(key.span.bytes, in: txn) {
                groups = try Group.groups(ofRow: key, value: value, in: store, txn)
            }
            move(key, to: groups)
        }
    }

    private mutating func load(_ table: StateTable, of store: StateStore, _ txn: borrowing ReadTransaction) throws {
        (entries, groupsByRow) = ([:], [:])
        try table.raw.forEach(in: txn) { key, value in
            readCount += 1
            let key = key.withUnsafeBytes { [UInt8]($0) }
            for (group, time) in try Group.groups(ofRow: key, value: value, in: store, txn) {
                entries[group, default: []].append(Entry(time: time, key: key))
                groupsByRow[key, default: []].append((group, time))
            }
            return .continue
        }
        entries = entries.mapValues { $0.sorted() }
    }

    private mutating func move(_ key: [UInt8], to groups: [Group: Timestamp]) {
        var addedGroups = groups
        for (group, time) in groupsByRow[key] ?? [] {
            guard groups[group] != time else {
                addedGroups[group] = nil
                continue
            }
            let position = Self.lowerBound(of: Entry(time: time, key: key), in: entries[group] ?? [])
            entries[group]?.remove(at: position)
            if entries[group]?.isEmpty == true { entries[group] = nil }
        }
        for (group, time) in addedGroups {
            let entry = Entry(time: time, key: key)
            let position = Self.lowerBound(of: entry, in: entries[group] ?? [])
            entries[group, default: []].insert(entry, at: position)
        }
        groupsByRow[key] = groups.isEmpty ? nil : groups.map { ($0.key, $0.value) }
    }

    /// Returns the number of sorted entries that precede `entry`, by binary search.
    private static func lowerBound(of entry: Entry, in sorted: [Entry]) -> Int {
        var low = 0
        var high = sorted.count
        while low < high {
            let middle = (low + high) / 2
            if sorted[middle] < entry { low = middle + 1 } else { high = middle }
        }
        return low
    }
}

extension StateStore {
    /// Updates a table's index to the last commit, and calls `body` with it and a transaction on that commit. `body`
    /// must not call `withIndex` itself.
    package func withIndex<Group: RowGroup, Result: Sendable>(
        _: Group.Type, _ body: (TableIndex<Group>, borrowing ReadTransaction) throws -> Result
    ) throws -> Result {
        let table = tables[Group.table]
        let id = ObjectIdentifier(Group.self)
        return try table.indexes.withLock { indexes in
            // Removes the index from the dictionary, so that updating it triggers no copy-on-write.
            var index = indexes.removeValue(forKey: id) as? TableIndex<Group> ?? TableIndex()
            defer { indexes[id] = index }
            return try environment.read { txn in
                do { try index.update(table, of: self, txn) } catch {
                    table.changedRows.invalidateAll(at: (try? position(in: txn).appliedIndex) ?? 0)
                    throw error
                }
                return try body(index, txn)
            }
        }
    }
}
