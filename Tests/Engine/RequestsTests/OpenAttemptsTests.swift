import Testing

@testable import Raft
@testable import Requests

@Suite("Proposal attempts")
struct OpenAttemptsTests {
    private var attempts = OpenAttempts(batchByteCountMax: 10)
    private var answered: Set<ProposalID> = []

    private func id(_ number: UInt64) -> ProposalID { ProposalID(high: 0, low: number) }
    private func ids(_ numbers: ClosedRange<UInt64>) -> [(id: ProposalID, deadline: Instant)] {
        numbers.map { (id($0), Instant(nanoseconds: 1_000 * $0)) }
    }

    /// Takes the next batch and returns its proposal numbers. Each ticket equals its proposal's number, and each
    /// command is four bytes.
    private mutating func next() -> [UInt64] {
        var last: UInt64 = 0
        let answered = answered
        return attempts.nextBatch(ticket: { Ticket(last) }) { id in
            last = id.low
            return answered.contains(id) ? nil : Command([UInt8](repeating: UInt8(id.low), count: 4))
        }.map { UInt64($0.command.payload[0]) }
    }

    private mutating func conclude(_ number: UInt64, _ outcome: ProposalResult.Outcome, applied: UInt64 = 0)
        -> OpenAttempts.ProposalUpdate?
    {
        attempts.handleResult(ProposalResult(ticket: Ticket(number), outcome: outcome), applied: LogIndex(applied))
    }

    private func committed(at index: UInt64) -> ProposalResult.Outcome {
        .committed(EntryID(term: Term(1), index: LogIndex(index)))
    }

    @Test("a refused proposal is retried only once there is a leader")
    mutating func refused() {
        attempts.add(ids(1...1))
        #expect(next() == [1])
        let update = conclude(1, .refused(.notLeader(hint: nil)))
        #expect(update == nil)
        #expect(next() == [])
        attempts.requeueRetries()
        #expect(next() == [1])
        let last = conclude(1, .refused(.overloaded))
        #expect(last == .refused(id(1), .overloaded))
        attempts.requeueRetries()
        #expect(next() == [])
    }

    @Test("proposals expire in the order of their deadlines, not of their arrival")
    mutating func expiryOrder() {
        attempts.add(ids(3...4) + ids(1...2))
        let overdue = attempts.takeExpired(at: Instant(nanoseconds: 3_000))
        #expect(overdue.map(\.id) == [id(1), id(2), id(3)])
    }

    @Test("a dropped proposal gets no further attempt, even if it is added afterwards")
    mutating func dropped() {
        attempts.add(ids(1...1))
        #expect(next() == [1])
        _ = conclude(1, .unknown)
        attempts.drop(through: Instant(nanoseconds: 2_000))
        attempts.add(ids(2...3))
        attempts.requeueRetries()
        #expect(next() == [3])
        let overdue = attempts.takeExpired(at: .zero)
        #expect(overdue.map(\.id) == [id(1), id(2)])
    }

    @Test("proposals waiting for a leader are dropped at their deadline")
    mutating func droppedAtDeadline() {
        attempts.add(ids(1...2))
        #expect(next() == [1, 2])
        for number in 1...2 as ClosedRange<UInt64> {
            let update = conclude(number, .refused(.notLeader(hint: nil)))
            #expect(update == nil)
        }
        let overdue = attempts.takeExpired(at: Instant(nanoseconds: 1_000))
        #expect(overdue.map(\.id) == [id(1)])
        attempts.requeueRetries()
        #expect(next() == [2])
    }

    @Test("a lost attempt may be in the log")
    mutating func unknown() {
        attempts.add(ids(1...1))
        #expect(next() == [1])
        let update = conclude(1, .unknown)
        #expect(update == .mayBeInLog(id(1)))
        attempts.requeueRetries()
        #expect(next() == [1])
    }

    @Test("a committed proposal is retried only if it is still unanswered after its index is applied")
    mutating func committedWithASnapshot() {
        attempts.add(ids(1...2))
        #expect(next() == [1, 2])
        for number in 1...2 as ClosedRange<UInt64> {
            let update = conclude(number, committed(at: 10 + number), applied: 5)
            #expect(update == .mayBeInLog(id(number)))
        }
        attempts.recordApplied(LogIndex(10))
        attempts.requeueRetries()
        #expect(next() == [])
        // The apply thread applied and answered the first proposal. The second arrived in a snapshot.
        answered = [id(1)]
        attempts.recordApplied(LogIndex(12))
        attempts.requeueRetries()
        #expect(next() == [2])
        // The core's result arrives after this node has already applied that index.
        let update = conclude(2, committed(at: 12), applied: 12)
        #expect(update == .mayBeInLog(id(2)))
        attempts.requeueRetries()
        #expect(next() == [2])
    }

    @Test("a batch ends at its size limit, and the remainder starts the next one")
    mutating func batches() {
        attempts.add(ids(1...5))
        #expect(next() == [1, 2, 3])
        #expect(next() == [4, 5])
        attempts.add(ids(6...6))
        #expect(next() == [], "two batches are on their way")
        attempts.unblockNextBatch()
        #expect(next() == [6])
    }

    @Test("proposals time out, and report whether they are in flight")
    mutating func overdue() {
        attempts.add(ids(1...3))
        #expect(next() == [1, 2, 3])
        _ = conclude(2, .refused(.transferring))
        #expect(attempts.inFlight == [id(1), id(3)])
        #expect(attempts.takeExpired(at: Instant(nanoseconds: 999)).isEmpty)
        let first = attempts.takeExpired(at: Instant(nanoseconds: 2_000))
        #expect(first.map(\.id) == [id(1), id(2)])
        #expect(first.map(\.isInFlight) == [true, false])
        #expect(attempts.takeExpired(at: Instant(nanoseconds: 9_000)).map(\.id) == [id(3)])
        #expect(attempts.takeExpired(at: Instant(nanoseconds: 9_000)).isEmpty)
    }

    @Test("many expired deadlines do not accumulate")
    mutating func manyDeadlines() {
        for round in 0..<20 as Range<UInt64> {
            attempts.add(ids(round * 200 + 1...round * 200 + 200))
            #expect(attempts.takeExpired(at: Instant(nanoseconds: 1_000 * (round * 200 + 200))).count == 200)
        }
    }
}
