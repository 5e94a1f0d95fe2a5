import Raft
import Testing

@testable import Requests

@Suite("Proposals without an outcome")
struct OpenProposalsTests {
    private var proposals = OpenProposals<String>(countMax: 3, byteCountMax: 10)

    private func id(_ number: UInt64) -> ProposalID { ProposalID(high: 0, low: number) }
    private func command(_ byteCount: Int) -> Command { Command([UInt8](repeating: 7, count: byteCount)) }

    /// Opens a proposal of one byte.
    private mutating func open(_ number: UInt64) -> Bool {
        proposals.open(id(number), command(1), for: "client \(number)")
    }

    @Test("count and bytes are limited, but a single proposal may have any size")
    mutating func limits() {
        let isLargeTaken = proposals.open(id(1), command(50), for: "large")
        #expect(isLargeTaken)
        #expect(!open(2))
        #expect(proposals.removeApplied(id(1)) == "large")
        for number in 2...4 as ClosedRange<UInt64> { #expect(open(number)) }
        #expect(!open(5))
        #expect(proposals.removeApplied(id(3)) == "client 3")
        let isTooLargeTaken = proposals.open(id(5), command(9), for: "too large")
        #expect(!isTooLargeTaken)
        #expect(open(6))
        #expect(proposals.count == 3)
    }

    @Test("each client is answered once, and its command is kept until then")
    mutating func once() {
        #expect(open(1))
        #expect(proposals.command(of: id(1)) == command(1))
        #expect(proposals.removeApplied(id(1)) == "client 1")
        #expect(proposals.removeApplied(id(1)) == nil)
        #expect(proposals.command(of: id(1)) == nil)
        #expect(proposals.giveUp(id(1), .unavailable, isInFlight: true) == nil)
        #expect(proposals.removeApplied(id(2)) == nil, "of another node")
    }

    @Test("a proposal that may be in the log fails with an unknown outcome")
    mutating func unknown() {
        for number in 1...3 as ClosedRange<UInt64> { #expect(open(number)) }
        proposals.markMayBeInLog(id(1))
        #expect(proposals.giveUp(id(1), .unavailable, isInFlight: false)?.failure == .outcomeUnknown)
        #expect(proposals.giveUp(id(2), .unavailable, isInFlight: true)?.failure == .outcomeUnknown)
        #expect(proposals.giveUp(id(3), .unavailable, isInFlight: false)?.failure == .unavailable)
    }

    @Test("on shutdown, each client gets what is known about its proposal")
    mutating func all() {
        for number in 1...3 as ClosedRange<UInt64> { #expect(open(number)) }
        proposals.markMayBeInLog(id(1))
        let answers = proposals.giveUpAll(.stopping, inFlight: [id(2)]).sorted { $0.client < $1.client }
        #expect(answers.map(\.client) == ["client 1", "client 2", "client 3"])
        #expect(answers.map(\.failure) == [.outcomeUnknown, .outcomeUnknown, .stopping])
        #expect(proposals.count == 0)
        #expect(open(4))
    }
}
