/// The records of one kind, in the order of their places.
///
/// A copy shares all records, and changing one of them copies one reference each.
struct Table<Record: IdentityRecord>: Sendable {
    private final class Row: Sendable {
        let place: Place
        let record: Record
        let byteCount: Int

        init(_ record: Record, byteCount: Int) {
            place = record.place
            self.record = record
            self.byteCount = byteCount
        }
    }

    private var rows: [Row] = []
    private var places = IDIndex()
    /// Of all records, as they are stored.
    private(set) var byteCount = 0

    var count: Int { rows.count }
    var all: some LazySequenceProtocol & Sequence<Record> { rows.lazy.map(\.record) }

    /// All behind a place, without a look at those in front of it.
    func records(behind place: Place?) -> some LazySequenceProtocol & Sequence<Record> {
        let start = place.map { place in position { $0 <= place } } ?? 0
        return rows[start...].lazy.map(\.record)
    }

    subscript(place: Place) -> Record? {
        let position = position { $0 < place }
        return position < rows.count && rows[position].place == place ? rows[position].record : nil
    }

    subscript(id id: String) -> Record? { places[id].flatMap { self[$0] } }

    /// - Parameter byteCount: Of the record, as it is stored.
    mutating func put(_ record: Record, byteCount: Int) {
        let row = Row(record, byteCount: byteCount)
        let position = position { $0 < row.place }
        self.byteCount += byteCount
        if position < rows.count, rows[position].place == row.place {
            self.byteCount -= rows[position].byteCount
            dropIDs(of: rows[position], keeping: Set(record.ids))
            rows[position] = row
        } else {
            rows.insert(row, at: position)
        }
        // Most changes leave the ids alone, and then the index is not copied.
        for id in record.ids where places[id] != row.place { places[id] = row.place }
    }

    mutating func remove(at place: Place) {
        let position = position { $0 < place }
        guard position < rows.count, rows[position].place == place else { return }
        byteCount -= rows[position].byteCount
        dropIDs(of: rows.remove(at: position), keeping: [])
    }

    /// Of a record that goes. Whoever has its ids by now keeps them: after a new name, the record stands in another place.
    private mutating func dropIDs(of row: Row, keeping kept: Set<String>) {
        for id in row.record.ids where !kept.contains(id) && places[id] == row.place { places[id] = nil }
    }

    /// The position of the first row that is not in front.
    private func position(_ isInFront: (Place) -> Bool) -> Int {
        var (low, high) = (0, rows.count)
        while low < high {
            let middle = (low + high) / 2
            if isInFront(rows[middle].place) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}

/// Where records stand, by their ids. In many parts, so that a change copies one of them.
private struct IDIndex: Sendable {
    private static let partCount: UInt64 = 64
    private var parts = [[String: Place]](repeating: [:], count: Int(partCount))

    subscript(id: String) -> Place? {
        get { parts[Self.part(of: id)][id] }
        set { parts[Self.part(of: id)][id] = newValue }
    }

    private static func part(of id: String) -> Int { Int(id.utf8.checksum % partCount) }
}
