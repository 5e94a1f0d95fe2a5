import Requests
import Testing

@testable import Raft
@testable import Simulation

/// Checks that a node keeps retrying a proposal, and that each way of abandoning one is detected.
@Suite struct ProposalRetryTrackerTests {
    private let id = ProposalID(high: 1, low: 1)
    private var tracker = ProposalRetryTracker()

    init() { tracker.recordProposal(id) }

    private mutating func propose(_ ticket: UInt64) {
        let payload = RegisterCommand(id: id, basis: 1, key: 1, action: .put(1, token: 1)).encoded(padding: 0)
        tracker.recordStep(.propose([Proposal(ticket: Ticket(ticket), command: Command(payload))]), Effects())
    }

    private mutating func conclude(_ ticket: UInt64, _ outcome: ProposalResult.Outcome) {
        var effects = Effects()
        effects.proposals = [ProposalResult(ticket: Ticket(ticket), outcome: outcome)]
        tracker.recordStep(.tick, effects)
    }

    /// Returns whether the node can sweep its requests `sweeps` times without breaking the progress rule.
    private mutating func canIdle(sweeps: Int, hasLeader: Bool = true, applied: UInt64 = 0) -> Bool {
        do throws(BrokenRule) {
            for _ in 0..<sweeps { try tracker.recordSweep(hasLeader: hasLeader, applied: LogIndex(applied)) }
            return true
        } catch {
            #expect(error.rule == "V23 progress")
            return false
        }
    }

    @Test("a new proposal must be submitted soon if there is a leader")
    mutating func new() {
        #expect(canIdle(sweeps: 50, hasLeader: false))
        #expect(canIdle(sweeps: 3))
        #expect(!canIdle(sweeps: 3))
    }

    @Test(
        "a refused or lost proposal must be retried soon",
        arguments: [.refused(.transferring), .unknown] as [ProposalResult.Outcome])
    mutating func again(outcome: ProposalResult.Outcome) {
        propose(1)
        #expect(canIdle(sweeps: 50))
        conclude(1, outcome)
        propose(2)
        #expect(canIdle(sweeps: 50))
        conclude(2, outcome)
        #expect(!canIdle(sweeps: 6))
    }

    @Test("an applied but unanswered proposal must be retried soon")
    mutating func committed() {
        propose(1)
        conclude(1, .committed(EntryID(term: Term(1), index: LogIndex(9))))
        #expect(canIdle(sweeps: 50, applied: 8))
        #expect(!canIdle(sweeps: 6, applied: 9))
    }

    @Test func answeredProposalNeedsNoRetry() {
        var copy = tracker
        copy.recordAnswer(id)
        #expect(throws: Never.self) { for _ in 0..<50 { try copy.recordSweep(hasLeader: true, applied: .zero) } }
    }
}
