import Testing

@testable import LMDB

@Suite("The estimate of a transaction's changed pages")
struct RewrittenPagesTests {
    private static let rowCount: UInt64 = 4_000
    private static let value = [UInt8](repeating: 7, count: 200)

    /// Fills a table, rewrites some of its rows, and returns the estimate and the table's size in pages.
    private func estimate(key: (UInt64) -> [UInt8], rows: some Sequence<UInt64>) throws -> (pages: Int, of: Int) {
        try withEnvironment(mapSize: 64 << 20, { $0.durability = .noMetaSync }) { environment in
            let table = try environment.openChecksummedTables([.init(name: "rows", hasRowChecksums: false)])[0]
            var filling = try environment.beginWrite()
            for row in 0..<Self.rowCount { try table.put(key(row), Self.value, in: &filling) }
            try filling.commit()
            let file = try environment.statistics()
            var txn = try environment.beginWrite()
            let afterCommit = environment.rewrittenByteCount(in: txn)
            #expect(afterCommit == 0)
            for row in rows { try table.put(key(row), Self.value, in: &txn) }
            let byteCount = environment.rewrittenByteCount(in: txn)
            txn.abort()
            return (byteCount / file.pageSizeBytes, file.usedBytes / file.pageSizeBytes)
        }
    }

    private func name(_ row: UInt64) -> [UInt8] { row.key + Array("/password".utf8) }

    @Test func `scattered rows count a page each, whatever their keys`() throws {
        let rows = stride(from: 0, to: Self.rowCount, by: 100)
        #expect(try estimate(key: name, rows: rows).pages == 40)
        #expect(try estimate(key: \.key, rows: rows).pages == 40)
    }

    @Test func `no table counts more pages than it has`() throws {
        let (pages, total) = try estimate(key: name, rows: 0..<Self.rowCount)
        #expect((total / 2...total).contains(pages))
    }

    @Test func `consecutive row numbers share their pages`() throws {
        #expect(try estimate(key: \.key, rows: 0..<320).pages == 10)
    }
}
