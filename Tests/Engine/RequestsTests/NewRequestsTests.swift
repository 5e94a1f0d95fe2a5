import Testing

@testable import Raft
@testable import Requests

@Suite("Requests queued for the driver")
struct NewRequestsTests {
    private var requests = NewRequests<Int>(readCountMax: 2)

    private mutating func read(_ number: Int) -> NewRequests<Int>.AddResult {
        requests.add(ClientRead(deadline: .zero, client: number))
    }

    @Test("the driver is woken once per batch")
    mutating func wakes() {
        #expect(requests.add(ProposalID(high: 0, low: 1), deadline: .zero) == .needsWakeUp)
        #expect(read(1) == .wakeUpPending)
        let batch = requests.take()
        #expect(batch.proposals.count == 1 && batch.reads.map(\.client) == [1])
        #expect(read(2) == .needsWakeUp)
    }

    @Test("reads over the limit are refused, and so is everything after closing")
    mutating func refuses() {
        #expect([read(1), read(2), read(3)] == [.needsWakeUp, .wakeUpPending, .refusedFull])
        requests.close()
        #expect(read(4) == .refusedClosed)
        #expect(requests.add(ProposalID(high: 0, low: 1), deadline: .zero) == .refusedClosed)
        #expect(requests.take().reads.count == 2)
    }
}
