import SeededRandom
import Testing

@testable import Requests

@Suite("The proposal deduplication window")
struct DeduplicationWindowTests {
    private let window = DeduplicationWindow(span: 100)

    private func verdict(_ first: String?, basis: UInt64, at index: UInt64) -> String {
        switch window.verdict(on: first, basis: basis, at: index) {
        case .execute: "fresh"
        case .duplicate(let outcome): outcome
        case .expired: "expired"
        }
    }

    @Test("a repeated proposal gets its first outcome, however old it is")
    func repeated() {
        #expect(verdict("first", basis: 5, at: 6) == "first")
        #expect(verdict("first", basis: 5, at: 10_000) == "first")
    }

    @Test("a proposal is executed only within the window after its basis")
    func age() {
        #expect(verdict(nil, basis: 5, at: 6) == "fresh")
        #expect(verdict(nil, basis: 5, at: 105) == "fresh")
        #expect(verdict(nil, basis: 5, at: 106) == "expired")
        // A proposal cannot be at or before its basis, the index that its node had already applied.
        #expect(verdict(nil, basis: 5, at: 5) == "expired")
        #expect(verdict(nil, basis: .max, at: 6) == "expired")
        #expect(verdict(nil, basis: 0, at: .max) == "fresh")
    }

    @Test func forgetting() {
        #expect(window.pruneUpToIndex(at: 100) == 0)
        #expect(window.pruneUpToIndex(at: 101) == 1)
    }

    /// Simulates a log in which proposals are repeated at random distances.
    ///
    /// - Returns: The proposal that was executed twice, if any, and the numbers of repeated and expired copies.
    private func simulate(_ window: DeduplicationWindow, seed: UInt64) -> (twice: UInt64?, repeated: Int, expired: Int)
    {
        var random = SplitMix(seed: seed)
        var bases: [UInt64] = []
        var remembered: [(index: UInt64, id: Int)] = []
        var executed: Set<Int> = []
        var repeated = 0
        var expired = 0
        for index in 1...2_000 as ClosedRange<UInt64> {
            let isNew = bases.isEmpty || random.next() % 3 == 0
            if isNew { bases.append(max(1, index - min(index, 1 + random.next() % 12))) }
            let reach = random.next() % 4 == 0 ? 60 : 12
            let id = isNew ? bases.count - 1 : bases.count - 1 - Int(random.next() % UInt64(min(reach, bases.count)))
            switch window.verdict(on: remembered.first { $0.id == id }, basis: bases[id], at: index) {
            case .duplicate:
                repeated += 1
                continue
            case .expired: expired += 1
            case .execute: if !executed.insert(id).inserted { return (UInt64(id), repeated, expired) }
            }
            remembered.append((index, id))
            let forgotten = window.pruneUpToIndex(at: index)
            remembered.removeAll { $0.index <= forgotten }
        }
        return (nil, repeated, expired)
    }

    @Test("no proposal is executed twice, however and whenever it is repeated", arguments: [1, 10, 40] as [UInt64])
    func exactlyOnce(span: UInt64) {
        for seed in 1...20 as ClosedRange<UInt64> {
            let result = simulate(DeduplicationWindow(span: span), seed: seed)
            #expect(result.twice == nil, "seed \(seed)")
            #expect(result.expired > 50)
            #expect(span == 1 || result.repeated > 50)
        }
    }

    #if CONCLAVE_MUTANTS
        @Test(
            "the exactly-once test detects planted faults",
            arguments: [PlantedRequestFault.repeatExecutedAgain, .forgottenTooEarly, .ageNotChecked])
        func plantedFaults(fault: PlantedRequestFault) {
            let window = DeduplicationWindow(span: 40, faultInjector: RequestFaultInjector(fault))
            #expect((1...20 as ClosedRange<UInt64>).contains { simulate(window, seed: $0).twice != nil })
        }
    #endif
}
