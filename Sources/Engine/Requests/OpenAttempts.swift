package import Raft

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

    private var batcher = GatheringProposals()
    private var attempts: [Ticket: ProposalID] = [:]
    /// Committed at an index that this node has not applied yet.
    private var committedUnapplied: [(id: ProposalID, index: LogIndex)] = []
    /// Proposals that wait to be retried.
    private var pendingRetries: [ProposalID] = []
    /// Sorted by deadline. All proposals have the same timeout, so they arrive in this order.
    private var deadlines: [(id: ProposalID, deadline: Instant)] = []
    private var firstDeadlineIndex = 0
    private let batchByteCountMax: Int
    private let faultInjector: RequestFaultInjector

    /// - Parameter batchByteCountMax: The maximum bytes of proposals in a batch, not counting its last proposal. The
    ///   default is a quarter of what a link to the leader can queue.
    package init(batchByteCountMax: Int = 4 << 20, faultInjector: RequestFaultInjector = RequestFaultInjector()) {
        self.batchByteCountMax = batchByteCountMax
        self.faultInjector = faultInjector
    }

    /// Adds new proposals with their deadlines.
    package mutating func add(_ proposals: [(id: ProposalID, deadline: Instant)]) {
        deadlines += proposals
        for proposal in proposals { batcher.add(proposal.id) }
    }

    /// Returns the next batch for the core; empty if nothing is waiting, or enough batches are in flight.
    ///
    /// - Parameter ticket: Returns a new ticket.
    /// - Parameter command: Returns a proposal's command, or nil if the proposal is no longer open.
    package mutating func nextBatch(ticket: () -> Ticket, command: (ProposalID) -> Command?) -> [Proposal] {
        let ids = batcher.take()
        guard !ids.isEmpty else { return [] }
        var proposals: [Proposal] = []
        proposals.reserveCapacity(ids.count)
        var byteCount = 0
        for (offset, id) in ids.enumerated() {
            guard byteCount < batchByteCountMax else {
                if !faultInjector.isPlanted(.restOfBatchForgotten) { batcher.putBack(ids[offset...]) }
                break
            }
            // Skips a proposal that an earlier attempt has answered, or that has timed out.
            guard let command = command(id) else { continue }
            byteCount += command.payload.count
            let proposal = Proposal(ticket: ticket(), command: command)
            attempts[proposal.ticket] = id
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
        guard let id = attempts.removeValue(forKey: result.ticket) else { return nil }
        switch result.outcome {
        case .committed(let entry):
            if entry.index > applied { committedUnapplied.append((id, entry.index)) } else { retryForOutcome(of: id) }
            return faultInjector.isPlanted(.committedCalledUndone) ? nil : .mayBeInLog(id)
        case .unknown:
            scheduleRetry(id)
            return faultInjector.isPlanted(.unknownCalledUndone) ? nil : .mayBeInLog(id)
        case .refused(.notLeader), .refused(.transferring), .refused(.diskStalled):
            scheduleRetry(id)
            return nil
        case .refused(.superseded):
            // A later leader has committed an entry, so the retry need not wait for one.
            batcher.add(id)
            return nil
        // Nothing that a node proposes is too large. `wrongTerm` marks the late work of a deposed leader, which nobody
        // waits for.
        case .refused(.tooLarge), .refused(.wrongTerm), .refused(.overloaded): return .refused(id, .overloaded)
        case .refused(.featureLevel): return .refused(id, .needsUpgrade)
        }
    }

    private mutating func scheduleRetry(_ id: ProposalID) {
        if !faultInjector.isPlanted(.parkedProposalForgotten) { pendingRetries.append(id) }
    }

    /// Records that this node has applied all entries up to `index`.
    ///
    /// Applying a proposal's entry answers its client. Entries that arrive in a snapshot are never applied
    /// individually, so their proposals are retried to fetch the remembered outcome.
    package mutating func recordApplied(_ index: LogIndex) {
        guard let first = committedUnapplied.first, first.index <= index else { return }
        for attempt in committedUnapplied where attempt.index <= index { retryForOutcome(of: attempt.id) }
        committedUnapplied.removeAll { $0.index <= index }
    }

    private mutating func retryForOutcome(of id: ProposalID) {
        if !faultInjector.isPlanted(.committedProposalForgotten) { pendingRetries.append(id) }
    }

    /// Queues the proposals that wait for a retry for the next batch. Call it when there is a leader.
    package mutating func requeueRetries() {
        for id in pendingRetries { batcher.add(id) }
        pendingRetries.removeAll(keepingCapacity: true)
    }

    /// Allows the next batch to be sent, even if earlier batches have no result.
    package mutating func unblockNextBatch() {
        if !faultInjector.isPlanted(.lostBatchesNotReleased) { batcher.release() }
    }

    /// The proposals whose latest attempt has no result yet.
    package var inFlight: Set<ProposalID> {
        faultInjector.isPlanted(.inFlightForgottenAtStop) ? [] : Set(attempts.values)
    }

    /// Removes and returns the proposals whose deadline has passed, including already answered ones. They are never
    /// retried, however long there is no leader.
    package mutating func takeExpired(at now: Instant) -> [(id: ProposalID, isInFlight: Bool)] {
        let end = deadlines[firstDeadlineIndex...].firstIndex { $0.deadline > now } ?? deadlines.endIndex
        guard end > firstDeadlineIndex, !faultInjector.isPlanted(.deadlineIgnored) else { return [] }
        let inFlight = faultInjector.isPlanted(.inFlightCalledUndone) ? [] : Set(attempts.values)
        let expired = deadlines[firstDeadlineIndex..<end].map { (id: $0.id, isInFlight: inFlight.contains($0.id)) }
        if !pendingRetries.isEmpty {
            let ids = Set(expired.map(\.id))
            pendingRetries.removeAll(where: ids.contains)
        }
        firstDeadlineIndex = end
        if firstDeadlineIndex > 1_024, firstDeadlineIndex * 2 > deadlines.count {
            deadlines.removeFirst(firstDeadlineIndex)
            firstDeadlineIndex = 0
        }
        return expired
    }
}
