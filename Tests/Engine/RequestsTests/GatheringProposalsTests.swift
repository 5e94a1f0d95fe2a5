import Raft
import Testing

@testable import Requests

@Suite("Proposals that gather while others are on their way")
struct GatheringProposalsTests {
    private var gathering = GatheringProposals<ProposalID>()

    private func id(_ number: UInt64) -> ProposalID { ProposalID(high: 0, low: number) }

    @Test("a node with little to do proposes at once; one with two batches on their way waits for the older")
    mutating func gathers() {
        gathering.add(id(1))
        #expect(gathering.take() == [id(1)])
        gathering.began(through: Ticket(1))
        for number in 2...3 as ClosedRange<UInt64> { gathering.add(id(number)) }
        #expect(gathering.take() == [id(2), id(3)])
        gathering.began(through: Ticket(3))
        gathering.add(id(4))
        gathering.add(id(5))
        #expect(gathering.take().isEmpty)
        gathering.concluded(Ticket(1))
        #expect(gathering.take() == [id(4), id(5)], "all that came meanwhile, in its order")
        #expect(gathering.take().isEmpty)
    }

    @Test("what a batch has no room for goes first with the next")
    mutating func putBack() {
        for number in 1...3 as ClosedRange<UInt64> { gathering.add(id(number)) }
        gathering.putBack(gathering.take()[1...])
        gathering.add(id(4))
        #expect(gathering.take() == [id(2), id(3), id(4)])
    }

    @Test("a batch is on its way until its last proposal has a result")
    mutating func lastCounts() {
        gathering.began(through: Ticket(3))
        gathering.began(through: Ticket(6))
        gathering.add(id(7))
        gathering.concluded(Ticket(1))
        gathering.concluded(Ticket(2))
        #expect(gathering.take().isEmpty)
        gathering.concluded(Ticket(3))
        #expect(gathering.take() == [id(7)])
    }

    @Test("batches that were lost hold the next ones up only until they are let go")
    mutating func lost() {
        gathering.began(through: Ticket(1))
        gathering.began(through: Ticket(2))
        gathering.add(id(3))
        #expect(gathering.take().isEmpty)
        gathering.release()
        #expect(gathering.take() == [id(3)])
    }
}
