import Testing

@testable import Identities

struct LargeTableTests {
    @Test func `records stay sorted and searchable across chunks, and copies are unaffected`() throws {
        var fixture = AccountFixture()
        // 389 and 701 have no common factor, so each number comes once, out of order.
        let names = (0..<701).map { "u\(1_000 + $0 * 389 % 701)" }
        for name in names { try fixture.user(name) }
        let before = fixture.iam
        // Delete some chunks entirely, and single rows from others.
        let gone = Set(names.filter { ("u1100"..<"u1400").contains($0) || $0.hasSuffix("7") })
        for name in names where gone.contains(name) { try fixture.iam.deleteUser(name) }
        let left = names.filter { !gone.contains($0) }.sorted()
        #expect(fixture.iam.inconsistencies.isEmpty && fixture.iam.users.count == left.count)
        #expect(Array(before.users.all).map(\.name) == names.sorted())
        for start in ["a", "u1000", "u1099", "u1250", "u1555", "u1700", "z"] {
            #expect(Array(fixture.iam.users.records(after: SortKey(start))).map(\.name) == left.filter { $0 > start })
        }
    }
}
