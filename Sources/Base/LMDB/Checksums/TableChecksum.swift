import CLMDB

/// A table's row count and the sum of its row checksums. The sum is order-independent, so each write can update it
/// incrementally.
struct TableChecksum: Equatable, Sendable {
    var count: UInt64 = 0
    var sum: UInt64 = 0

    /// - Parameters:
    ///   - old: The checksum of the row before, or nil for a new row.
    ///   - new: The checksum of the row afterwards, or nil for a deleted row.
    mutating func replace(_ old: UInt64?, with new: UInt64?) {
        if let old {
            count = count &- 1
            sum = sum &- old
        }
        if let new {
            count = count &+ 1
            sum = sum &+ new
        }
    }

    static func ofRow(_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> UInt64 {
        row_checksum(key.baseAddress, key.count, value.baseAddress, value.count)
    }

    /// Whether `stored`, a value from a row checksum table, is the checksum of the given row.
    static func matches(
        _ stored: UnsafeRawBufferPointer, _ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer
    ) -> Bool {
        stored.count == MemoryLayout<UInt64>.size && stored.loadUnaligned(as: UInt64.self) == ofRow(key, value)
    }
}

/// The checksums of all tables at one commit. Stored as a row of the `checksums` table, in native byte order like
/// LMDB's pages:
///
///     transaction id (8) | for each table: length of the name (1), name, count (8), sum (8) | checksum of all that (8)
struct StoredChecksums: Equatable {
    static let table = "checksums"
    static let key = Array("tables".utf8)
    /// The key of an empty marker row that exists while the rows are unverified; see
    /// ``Environment/setUnchecked(_:in:)``.
    static let uncheckedKey = Array("unchecked".utf8)

    /// LMDB's ID of the commit. If the file has a later one, a program without checksums has written to it.
    var transactionID: UInt64
    var tables: [String: TableChecksum] = [:]

    /// Returns the name of the table that holds a table's per-row checksums. The prefix keeps the two tables far apart
    /// in LMDB's sorted list of tables, so that damage to one entry cannot make both appear to be missing.
    static func rowChecksumTableName(of table: String) -> String { "#" + table }

    static func isInternal(_ table: String) -> Bool { table == Self.table || table.hasPrefix("#") }

    static func encode(transactionID: UInt64, _ tables: some Collection<(name: [UInt8], checksum: TableChecksum)>)
        -> [UInt8]
    {
        var row = [UInt8](repeating: 0, count: tables.reduce(16) { $0 + 17 + $1.name.count })
        row.withUnsafeMutableBytes { bytes in
            bytes.storeBytes(of: transactionID, as: UInt64.self)
            var offset = 8
            for (name, checksum) in tables {
                bytes[offset] = UInt8(name.count)
                name.withUnsafeBytes {
                    UnsafeMutableRawBufferPointer(rebasing: bytes[(offset + 1)...]).copyMemory(from: $0)
                }
                offset += 17 + name.count
                bytes.storeBytes(of: checksum.count, toByteOffset: offset - 16, as: UInt64.self)
                bytes.storeBytes(of: checksum.sum, toByteOffset: offset - 8, as: UInt64.self)
            }
            bytes.storeBytes(
                of: checksum(UnsafeRawBufferPointer(rebasing: bytes[..<offset])), toByteOffset: offset, as: UInt64.self)
        }
        return row
    }

    /// - Returns: Nil for a damaged row.
    init?(decoding bytes: UnsafeRawBufferPointer) {
        func number(at offset: Int) -> UInt64 { bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self) }
        let end = bytes.count - 8
        guard end >= 8, number(at: end) == Self.checksum(UnsafeRawBufferPointer(rebasing: bytes[..<end])) else {
            return nil
        }
        transactionID = number(at: 0)
        var offset = 8
        while offset < end {
            let nameEnd = offset + 1 + Int(bytes[offset])
            guard nameEnd + 16 <= end else { return nil }
            let name = String(decoding: bytes[(offset + 1)..<nameEnd], as: UTF8.self)
            tables[name] = TableChecksum(count: number(at: nameEnd), sum: number(at: nameEnd + 8))
            offset = nameEnd + 16
        }
    }

    private static func checksum(_ bytes: UnsafeRawBufferPointer) -> UInt64 {
        row_checksum(nil, 0, bytes.baseAddress, bytes.count)
    }
}
