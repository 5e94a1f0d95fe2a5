/// What time does. There are no timers to start or stop, only moments that lie in the past or not, so none can fire late by mistake.
extension RaftCore {
    mutating func tick() {
        if isLeader {
            leaderTick()
        } else {
            // A timer that is about to start, as in the first step of a life, has not run out.
            let isTimeout = clock >= electionDeadline && !restartsElectionTimer
            if isTimeout || isPlanted(.staleTimerAccepted) { electionTimedOut() }
            continueFailover()
            retryReads()
            retryChunkRequest()
        }
        expireProposals()
    }

    private mutating func leaderTick() {
        // First of all: a leader that slept must not act on what it believed before (thesis §6.2).
        if let limit = quorumDeadline, clock >= limit { return becomeFollower(term: term, leader: nil) }
        if isDiskStalled { diskIsStalled() }
        guard isLeader else { return }
        if let transfer = leadership.transfer, clock >= transfer.deadline { transferTimedOut(transfer) }
        guard isLeader else { return }
        if clock >= leadership.nextHeartbeat { broadcastHeartbeat() }
        dropIdleSnapshotSends()
    }

    /// When a majority, this leader included, will not have been heard from for an election timeout.
    private var quorumDeadline: Instant? {
        guard !isPlanted(.quorumCheckSkipped) else { return nil }
        let progress = leadership.progress
        let contact = membership.reached { node in
            node == id ? clock : progress.first { $0.node == node }?.lastContact ?? .zero
        }
        return contact.map { $0 + settings.electionTimeout }
    }

    /// A leader that cannot write its own log hands over to one that can; after one more election timeout it stops leading in any case.
    /// Alone, nobody could do better.
    private mutating func diskIsStalled() {
        guard hasOtherVoters else { return }
        guard let since = leadership.stalledSince else {
            leadership.stalledSince = clock
            if leadership.transfer == nil { startTransfer(to: bestTarget(), ticket: nil, stepsDown: true) }
            return
        }
        if clock.elapsed(since: since) >= settings.electionTimeout { becomeFollower(term: term, leader: nil) }
    }

    private var hasOtherVoters: Bool { membership.voters.contains { $0 != id } || membership.outgoing.contains { $0 != id } }

    var earliestDeadline: Instant? {
        var earliest = proposals.nextDeadline
        func include(_ deadline: Instant) { earliest = min(earliest ?? deadline, deadline) }
        if isLeader {
            let leadership = leadership
            include(leadership.nextHeartbeat)
            if let commitNewsAt = leadership.commitNewsAt { include(commitNewsAt) }
            if let quorumDeadline { include(quorumDeadline) }
            if let transfer = leadership.transfer { include(transfer.deadline) }
            if let since = leadership.stalledSince {
                include(since + settings.electionTimeout)
            } else if let mark = writeMarks.first, hasOtherVoters {
                include(mark.issuedAt + settings.diskStallTimeout)
            }
        } else {
            include(electionDeadline)
            if let failover { include(failover.nextPreVote) }
            if let asked = followerReads.asked { include(min(asked.retryAt, asked.deadline)) }
            if let fetch, !fetch.isStoring { include(fetch.retryAt) }
        }
        return earliest
    }
}
