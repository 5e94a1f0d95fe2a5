import ByteCodec
import Testing

@testable import State

struct ChangedRowsTests {
    private let rows = ChangedRows()

    private func note(_ number: UInt64, at index: UInt64) {
        let key = StateKeys.number(number)
        rows.recordChange(key.span.bytes, at: index)
    }

    @Test func `a changed row is reported until its change is committed`() {
        #expect(rows.takeKeys(through: 0) == nil)
        note(1, at: 5)
        #expect([4, 5, 5].map { rows.takeKeys(through: $0)?.count } == [1, 1, 0])
    }

    @Test func `all rows are read until changes from before the first read are committed`() {
        note(1, at: 5)
        #expect([4, 5, 5].map { rows.takeKeys(through: $0)?.count } == [nil, nil, 0])
    }

    @Test func `all rows are read after too many changes`() {
        #expect(rows.takeKeys(through: 0) == nil)
        for number in 0...ChangedRows.countMax { note(UInt64(number), at: 1) }
        #expect([1, 1].map { rows.takeKeys(through: $0)?.count } == [nil, 0])
    }
}
