import Testing

@testable import State

struct CommitLimitsTests {
    /// Returns the number of entries at which a transaction is full.
    private func entryCount(bytes: Int, rewritten: (Int) -> Int) -> Int? {
        (1...).first { count in
            CommitLimits.isFull(entryCount: count, entryByteCount: count * bytes) { rewritten(count) }
        }
    }

    @Test func `a transaction grows only while its entries share pages`() {
        #expect(entryCount(bytes: 2_000) { _ in 30 << 20 } == CommitLimits.entryCountMax)
        #expect(entryCount(bytes: 2_000) { $0 * 4 * 4_096 } == 2_560)
        #expect(entryCount(bytes: 64 << 10) { _ in 0 } == 256)
    }

    @Test(arguments: [(1, 1), (400, 1), (600, 4), (5_000, 4)])
    func `only heavy load delays a commit beyond a second`(entriesPerSecond: Int, seconds: Int) {
        let age = (1...).first { .seconds($0) >= CommitLimits.ageMax(entryCount: $0 * entriesPerSecond) }
        #expect(age == seconds)
    }
}
