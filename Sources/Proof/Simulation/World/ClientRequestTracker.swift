import Raft
import Requests

/// The client request state of one simulated process. All decisions are made by the same components that a real node
/// uses; ``World`` plays the node's threads.
final class ClientRequestTracker {
    var newRequests: NewRequests<Attempt>
    var proposals: OpenProposals<Attempt>
    var attempts: OpenAttempts
    var reads: PendingReads<Attempt>
    /// The applied index known to the driver. The state machine may be further ahead.
    var appliedIndex: LogIndex
    /// The number of unanswered requests, counted independently by ``World`` so that none can be forgotten.
    var unansweredCount = 0
    var isSweepScheduled = false
    private var lastTicket: UInt64 = 0

    init(_ mix: FaultMix, appliedIndex: LogIndex) {
        newRequests = NewRequests(readCountMax: mix.newReadsMax, faultInjector: mix.flaw)
        proposals = OpenProposals(countMax: mix.openProposalsMax, byteCountMax: .max, faultInjector: mix.flaw)
        attempts = OpenAttempts(batchByteCountMax: mix.batchByteCountMax, faultInjector: mix.flaw)
        reads = PendingReads(faultInjector: mix.flaw)
        self.appliedIndex = appliedIndex
    }

    func nextTicket() -> Ticket {
        lastTicket += 1
        return Ticket(lastTicket)
    }
}
