import LMDB

/// Writes any number of rows in transactions of bounded size, since LMDB keeps up to 512 MiB of a transaction in
/// memory.
final class BatchWriter {
    private static let batchByteCount = 8 << 20

    private let store: StateStore
    private var transaction: WriteTransaction?
    private var byteCount = 0

    init(_ store: StateStore) { self.store = store }

    func append(_ key: RawSpan, _ value: RawSpan, to table: TableDescription) throws {
        try write(byteCount: key.byteCount + value.byteCount) {
            try store.tables[table].raw.append(key, value, in: &$0)
        }
    }

    func put(_ key: RawSpan, _ value: RawSpan, in table: TableDescription) throws {
        try write(byteCount: key.byteCount + value.byteCount) { try store.tables[table].raw.put(key, value, in: &$0) }
    }

    func commit() throws {
        byteCount = 0
        try transaction.take()?.commit()
    }

    private func write(byteCount count: Int, _ body: (inout WriteTransaction) throws -> Void) throws {
        var currentTxn =
            if let currentTxn = transaction.take() { currentTxn } else {
                try store.environment.beginBatch(byteCount: Self.batchByteCount)
            }
        try body(&currentTxn)
        transaction = consume currentTxn
        byteCount += count
        if byteCount >= Self.batchByteCount { try commit() }
    }
}
