import Testing

@testable import State

struct CommitLimitsTests {
    /// Returns the number of entries at which a transaction is full.
    private func entryCount(_ limits: CommitLimits = .init(percent: 100), bytes: Int, rewritten: (Int) -> Int) -> Int? {
        (1...).first { count in
            limits.isFull(entryCount: count, entryByteCount: count * bytes) { rewritten(count) }
        }
    }

    @Test func `a transaction grows only while its entries share pages`() {
        #expect(entryCount(bytes: 2_000) { _ in 10 << 20 } == CommitLimits.entryCountMax)
        #expect(entryCount(bytes: 2_000) { $0 * 4 * 4_096 } == 1_152)
        #expect(entryCount(bytes: 64 << 10) { _ in 0 } == 96)
    }

    @Test func `nodes that apply the same entries commit at different ones`() {
        let counts = (0..<50).compactMap { _ in entryCount(CommitLimits(), bytes: 2_000) { _ in 0 } }
        #expect(Set(counts).count > 1)
        #expect(counts.allSatisfy((CommitLimits.entryCountMax / 2...CommitLimits.entryCountMax).contains))
    }
}
