/// The records of one kind, ordered by sort key.
///
/// Copies share all records. Records are stored in chunks, so that mutating a copy duplicates only one chunk's
/// references.
struct Table<Record: IdentityRecord>: Sendable {
    private final class Row: Sendable {
        let sortKey: SortKey
        let record: Record
        let byteCount: Int

        init(_ record: Record, byteCount: Int) {
            sortKey = record.sortKey
            self.record = record
            self.byteCount = byteCount
        }
    }

    /// A longer chunk is split in two.
    private static var chunkRowCountMax: Int { 128 }

    /// No chunk is empty.
    private var chunks: [[Row]] = []
    /// Sort keys by record ID.
    private var sortKeysByID = ShardedDictionary<String, SortKey>()
    private(set) var count = 0
    /// The total stored size of all records.
    private(set) var byteCount = 0

    var all: some LazySequenceProtocol & Sequence<Record> { records(after: nil) }

    /// The records after a sort key, without scanning the earlier ones. Nil returns all records.
    func records(after sortKey: SortKey?) -> some LazySequenceProtocol & Sequence<Record> {
        var remainingChunks: [ArraySlice<Row>] = []
        if !chunks.isEmpty {
            let start = partitionPosition { other in sortKey.map { other <= $0 } ?? false }
            remainingChunks = [chunks[start.chunk][start.row...]] + chunks[(start.chunk + 1)...].map { $0[...] }
        }
        let rows: FlattenSequence<[ArraySlice<Row>]> = remainingChunks.joined()
        return rows.lazy.map { $0.record }
    }

    subscript(sortKey: SortKey) -> Record? { find(sortKey).map { chunks[$0.chunk][$0.row].record } }

    subscript(id id: String) -> Record? { sortKeysByID[id].flatMap { self[$0] } }

    /// - Parameter byteCount: The record's stored size.
    mutating func put(_ record: Record, byteCount: Int) {
        let newRow = Row(record, byteCount: byteCount)
        self.byteCount += byteCount
        if let (chunk, row) = find(newRow.sortKey) {
            let oldRow = chunks[chunk][row]
            self.byteCount -= oldRow.byteCount
            dropIDs(of: oldRow, keeping: Set(record.lookupIDs))
            chunks[chunk][row] = newRow
        } else {
            insert(newRow)
        }
        // Write only changed IDs, so that most updates do not copy the index.
        for id in record.lookupIDs where sortKeysByID[id] != newRow.sortKey { sortKeysByID[id] = newRow.sortKey }
    }

    mutating func remove(at sortKey: SortKey) {
        guard let (chunk, row) = find(sortKey) else { return }
        let oldRow = chunks[chunk].remove(at: row)
        if chunks[chunk].isEmpty { chunks.remove(at: chunk) }
        count -= 1
        byteCount -= oldRow.byteCount
        dropIDs(of: oldRow, keeping: [])
    }

    private mutating func insert(_ newRow: Row) {
        count += 1
        guard !chunks.isEmpty else { return chunks.append([newRow]) }
        let (chunk, row) = partitionPosition { $0 < newRow.sortKey }
        chunks[chunk].insert(newRow, at: row)
        guard chunks[chunk].count > Self.chunkRowCountMax else { return }
        let rows = chunks[chunk]
        let half = Self.chunkRowCountMax / 2
        chunks.replaceSubrange(chunk...chunk, with: [Array(rows[..<half]), Array(rows[half...])])
    }

    /// Removes an outgoing row's IDs from the index, except those that already point to another sort key, as they do
    /// after a rename.
    private mutating func dropIDs(of row: Row, keeping keptIDs: Set<String>) {
        for id in row.record.lookupIDs where !keptIDs.contains(id) && sortKeysByID[id] == row.sortKey {
            sortKeysByID[id] = nil
        }
    }

    // MARK: Searching

    private func find(_ sortKey: SortKey) -> (chunk: Int, row: Int)? {
        guard !chunks.isEmpty else { return nil }
        let (chunk, row) = partitionPosition { $0 < sortKey }
        return row < chunks[chunk].count && chunks[chunk][row].sortKey == sortKey ? (chunk, row) : nil
    }

    /// Returns the position of the first row for which `isBefore` is false, or the end of the last chunk. Requires at
    /// least one chunk.
    private func partitionPosition(_ isBefore: (SortKey) -> Bool) -> (chunk: Int, row: Int) {
        let chunk = Self.partitionPoint(chunks.count - 1) { isBefore(chunks[$0][chunks[$0].count - 1].sortKey) }
        return (chunk, Self.partitionPoint(chunks[chunk].count) { isBefore(chunks[chunk][$0].sortKey) })
    }

    /// Returns the first index below `count` for which `isBefore` is false, or `count` if there is none.
    private static func partitionPoint(_ count: Int, _ isBefore: (Int) -> Bool) -> Int {
        var low = 0
        var high = count
        while low < high {
            let middle = (low + high) / 2
            if isBefore(middle) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
