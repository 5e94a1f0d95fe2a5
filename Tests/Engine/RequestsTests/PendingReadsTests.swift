import Testing

@testable import Raft
@testable import Requests

@Suite("Pending reads")
struct PendingReadsTests {
    private var reads = PendingReads<Int>()

    private func read(_ number: Int) -> ClientRead<Int> {
        ClientRead(deadline: Instant(nanoseconds: UInt64(number) * 1_000), client: number)
    }
    private func at(_ nanoseconds: UInt64) -> Instant { Instant(nanoseconds: nanoseconds) }

    @Test("a read proceeds once the state reaches its index, and reports its freshness")
    mutating func ready() {
        reads.add([read(1), read(2)], under: Ticket(1), at: at(70))
        reads.add([read(3)], under: Ticket(2), at: at(80))
        reads.handleResult(.ready([Ticket(1)], at: LogIndex(5)))
        reads.handleResult(.ready([Ticket(2)], at: LogIndex(7)))
        #expect(reads.takeServable(through: LogIndex(4)).isEmpty)
        #expect(reads.currentAsOf == nil)
        #expect(reads.takeServable(through: LogIndex(6)).map(\.client) == [1, 2])
        #expect(reads.currentAsOf == at(70))
        #expect(reads.count == 1)
        #expect(reads.takeServable(through: LogIndex(7)).map(\.client) == [3])
        #expect(reads.currentAsOf == at(80))
    }

    @Test("a read that the core could not confirm is retried")
    mutating func failed() {
        reads.add([read(1)], under: Ticket(1), at: at(70))
        reads.handleResult(.failed([Ticket(1)], .leaderChanged))
        #expect(reads.takeServable(through: LogIndex(.max)).isEmpty)
        #expect(reads.takeRetries().map(\.client) == [1])
        #expect(reads.takeRetries().isEmpty)
    }

    @Test("reads time out, whatever they are waiting for")
    mutating func overdue() {
        reads.add([read(1), read(5)], under: Ticket(1), at: at(70))
        reads.add([read(2)], under: Ticket(2), at: at(70))
        reads.handleResult(.failed([Ticket(1)], .timedOut))
        reads.handleResult(.ready([Ticket(2)], at: LogIndex(9)))
        #expect(reads.takeExpired(at: at(999)).isEmpty)
        #expect(reads.takeExpired(at: at(2_000)).map(\.client) == [1, 2])
        #expect(reads.takeAll().map(\.client) == [5])
        #expect(reads.count == 0)
    }
}
