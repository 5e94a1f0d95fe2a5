package import Raft

/// A proposal, and the time from which it must not enter a log (`spec/raft.md` C14).
package typealias TimedProposal = (id: ProposalID, deadline: Instant)

/// Tracks attempts to commit proposals, for the Raft core's driver: which proposal each attempt belongs to, which
/// proposals need a retry, and which have timed out.
///
/// If an attempt ends without a result for the client, the proposal is retried once there is a leader, until its
/// deadline. This type does not know which clients were answered meanwhile; their proposals are skipped when the
/// command is fetched.
package struct OpenAttempts: Sendable {
    /// The meaning of a result from the core for a proposal that is still open.
    package enum ProposalUpdate: Hashable, Sendable {
        /// An attempt is in the log, or may still get there. The client must no longer be told that the proposal was
        /// not applied.
        case mayBeInLog(ProposalID)
        /// The proposal was refused, and a retry would be refused too.
        case refused(ProposalID, ProposalFailure)
    }

    private var batcher = GatheringProposals<TimedProposal>()
    private var attempts: [Ticket: TimedProposal] = [:]
    /// Committed at an index that this node has not applied yet.
    private var committedUnapplied: [(proposal: TimedProposal, index: LogIndex)] = []
    /// Proposals that wait to be retried.
    private var pendingRetries: [TimedProposal] = []
    /// Sorted by deadline.
    private var deadlines: [TimedProposal] = []
    private var firstDeadlineIndex = 0
    /// Proposals whose deadline is at or before this time get no further attempt.
    private var droppedThrough = Instant.zero
    private let batchByteCountMax: Int
    private let faultInjector: RequestFaultInjector

    /// - Parameter batchByteCountMax: The maximum bytes of proposals in a batch, not counting its last proposal. The
    ///   default is a quarter of what a link to the leader can queue.
    package init(batchByteCountMax: Int = 4 << 20, faultInjector: RequestFaultInjector = RequestFaultInjector()) {
        self.batchByteCountMax = batchByteCountMax
        self.faultInjector = faultInjector
    }

    /// Adds new proposals with their deadlines.
    package mutating func add(_ proposals: [TimedProposal]) {
        for proposal in proposals {
            // Searches from the end, since proposals arrive nearly in the order of their deadlines.
            let earlier = deadlines[firstDeadlineIndex...].lastIndex { $0.deadline <= proposal.deadline }
            deadlines.insert(proposal, at: earlier.map { $0 + 1 } ?? firstDeadlineIndex)
            batcher.add(proposal)
        }
    }

    /// Returns the next batch for the core; empty if nothing is waiting, or enough batches are in flight.
    ///
    /// - Parameter ticket: Returns a new ticket.
    /// - Parameter command: Returns a proposal's command, or nil if the proposal is no longer open.
    package mutating func nextBatch(ticket: () -> Ticket, command: (ProposalID) -> Command?) -> [Proposal] {
        let waiting = batcher.take()
        guard !waiting.isEmpty else { return [] }
        var proposals: [Proposal] = []
        proposals.reserveCapacity(waiting.count)
        var byteCount = 0
        for (offset, (id, deadline)) in waiting.enumerated() {
            guard byteCount < batchByteCountMax else {
                if !faultInjector.isPlanted(.restOfBatchForgotten) { batcher.putBack(waiting[offset...]) }
                break
            }
            // Skips a proposal that an earlier attempt has answered, or that has timed out.
            guard deadline > droppedThrough, let command = command(id) else { continue }
            byteCount += command.payload.count
            let proposal = Proposal(
                ticket: ticket(), command: command,
                deadline: faultInjector.isPlanted(.attemptWithoutDeadline) ? nil : deadline)
            attempts[proposal.ticket] = (id, deadline)
            proposals.append(proposal)
        }
        if let last = proposals.last { batcher.began(through: last.ticket) }
        return proposals
    }

    /// Handles the core's result for an attempt.
    ///
    /// - Parameter applied: This node's applied index.
    /// - Returns: The update for the proposal's client, to deliver now or later; nil if nothing changes for the client.
    package mutating func handleResult(_ result: ProposalResult, applied: LogIndex) -> ProposalUpdate? {
        batcher.concluded(result.ticket)
        guard let proposal = attempts.removeValue(forKey: result.ticket) else { return nil }
        let id = proposal.id
        switch result.outcome {
        case .committed(let entry):
            if entry.index > applied {
                committedUnapplied.append((proposal, entry.index))
            } else {
                retryForOutcome(of: proposal)
            }
            return faultInjector.isPlanted(.committedCalledUndone) ? nil : .mayBeInLog(id)
        case .unknown:
            scheduleRetry(proposal)
            return faultInjector.isPlanted(.unknownCalledUndone) ? nil : .mayBeInLog(id)
        // A forwarded attempt expires early if the last heartbeat was old, so `takeExpired` decides when to give up.
        case .refused(.notLeader), .refused(.transferring), .refused(.diskStalled), .refused(.expired):
            scheduleRetry(proposal)
            return nil
        case .refused(.superseded):
            // A later leader has committed an entry, so the retry need not wait for one.
            batcher.add(proposal)
            return nil
        // Nothing that a node proposes is too large. `wrongTerm` marks the late work of a deposed leader, which nobody
        // waits for.
        case .refused(.tooLarge), .refused(.wrongTerm), .refused(.overloaded): return .refused(id, .overloaded)
        case .refused(.featureLevel): return .refused(id, .needsUpgrade)
        }
    }

    private mutating func scheduleRetry(_ proposal: TimedProposal) {
        if !faultInjector.isPlanted(.parkedProposalForgotten) { pendingRetries.append(proposal) }
    }

    /// Records that this node has applied all entries up to `index`.
    ///
    /// Applying a proposal's entry answers its client. Entries that arrive in a snapshot are never applied
    /// individually, so their proposals are retried to fetch the remembered outcome.
    package mutating func recordApplied(_ index: LogIndex) {
        guard let first = committedUnapplied.first, first.index <= index else { return }
        for attempt in committedUnapplied where attempt.index <= index { retryForOutcome(of: attempt.proposal) }
        committedUnapplied.removeAll { $0.index <= index }
    }

    private mutating func retryForOutcome(of proposal: TimedProposal) {
        if !faultInjector.isPlanted(.committedProposalForgotten) { pendingRetries.append(proposal) }
    }

    /// Queues the proposals that wait for a retry for the next batch. Call it when there is a leader.
    package mutating func requeueRetries() {
        for proposal in pendingRetries { batcher.add(proposal) }
        pendingRetries.removeAll(keepingCapacity: true)
    }

    /// Allows the next batch to be sent, even if earlier batches have no result.
    package mutating func unblockNextBatch() {
        if !faultInjector.isPlanted(.lostBatchesNotReleased) { batcher.release() }
    }

    /// The proposals whose latest attempt has no result yet.
    package var inFlight: Set<ProposalID> {
        faultInjector.isPlanted(.inFlightForgottenAtStop) ? [] : Set(attempts.values.lazy.map(\.id))
    }

    /// Expires the proposals with a deadline at or before `deadline` early, including those that are added later.
    package mutating func drop(through deadline: Instant) { droppedThrough = max(droppedThrough, deadline) }

    /// Removes and returns the proposals whose deadline has passed, including already answered ones. They are never
    /// retried, however long there is no leader.
    package mutating func takeExpired(at now: Instant) -> [(id: ProposalID, isInFlight: Bool)] {
        let cutoff = max(now, droppedThrough)
        let end = deadlines[firstDeadlineIndex...].firstIndex { $0.deadline > cutoff } ?? deadlines.endIndex
        guard end > firstDeadlineIndex, !faultInjector.isPlanted(.deadlineIgnored) else { return [] }
        let inFlight = faultInjector.isPlanted(.inFlightCalledUndone) ? [] : Set(attempts.values.lazy.map(\.id))
        let expired = deadlines[firstDeadlineIndex..<end].map { (id: $0.id, isInFlight: inFlight.contains($0.id)) }
        if !pendingRetries.isEmpty {
            let ids = Set(expired.map(\.id))
            pendingRetries.removeAll { ids.contains($0.id) }
        }
        firstDeadlineIndex = end
        if firstDeadlineIndex > 1_024, firstDeadlineIndex * 2 > deadlines.count {
            deadlines.removeFirst(firstDeadlineIndex)
            firstDeadlineIndex = 0
        }
        return expired
    }
}
