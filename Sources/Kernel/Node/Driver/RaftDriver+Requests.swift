internal import NIOCore
internal import Raft
internal import Requests

/// Submits client requests to the Raft core, retries them after refusals and leader changes, and fails them when they
/// time out.
extension RaftDriver {
    /// Drains the request inbox, with one core step for the writes and one for the reads.
    func drainInbox() {
        let batch = intake.take()
        guard !isStopped else {
            for (id, _) in batch.proposals { book.giveUp(id, .stopping) }
            for read in batch.reads { read.client(.failure(.stopping)) }
            return
        }
        attempts.add(batch.proposals)
        proposeQueued()
        submitReads(batch.reads)
    }

    /// Proposes the queued writes, unless too many are already in flight.
    func proposeQueued() {
        let proposals = attempts.next(ticket: nextTicket, command: book.command(of:))
        if !proposals.isEmpty { step(.propose(proposals)) }
    }

    private func submitReads(_ reads: [ClientRead<RequestInbox.ReadCompletion>]) {
        guard !reads.isEmpty else { return }
        let ticket = nextTicket()
        self.reads.add(reads, under: ticket, at: BootClock.now)
        step(.read([ticket]))
    }

    // MARK: Results

    func conclude(_ result: ProposalResult) {
        switch attempts.conclude(result, applied: appliedIndex) {
        case .mayBeInLog(let id)?: book.mayBeInLog(id)
        case .refused(let id, let failure)?: book.giveUp(id, failure)
        case nil: break
        }
    }

    func conclude(_ result: ReadResult) {
        reads.conclude(result)
        completeReads()
    }

    // MARK: Retries and timeouts

    /// Retries the refused requests, if a leader is known.
    func retryParked() {
        guard core.leader != nil else { return }
        attempts.retryParked()
        proposeQueued()
        submitReads(reads.takeParked())
    }

    /// Called periodically. Retries waiting requests, and fails those that are past their deadline.
    func sweepRequests() {
        let now = BootClock.now
        for (id, isInFlight) in attempts.takeOverdue(at: now) { book.giveUp(id, .unavailable, isInFlight: isInFlight) }
        for read in reads.takeOverdue(at: now) { read.client(.failure(.unavailable)) }
        attempts.release()
        retryParked()
        proposeQueued()
    }

    // MARK: Operator commands

    /// - Returns: The outcome; ``CommandResult/Outcome/unknown`` if the node stops.
    func change(_ change: MembershipChange) -> EventLoopFuture<CommandResult.Outcome> {
        command { .changeMembership(change, $0) }
    }

    func transferLeadership(to target: NodeID?) -> EventLoopFuture<CommandResult.Outcome> {
        command { .transferLeadership(to: target, $0) }
    }

    private func command(_ input: (Ticket) -> Input) -> EventLoopFuture<CommandResult.Outcome> {
        let promise = eventLoop.makePromise(of: CommandResult.Outcome.self)
        let ticket = nextTicket()
        let input = input(ticket)
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        // Defer to a later event loop iteration: the caller may be another command's completion handler, running inside
        // a core step.
        eventLoop.execute {
            guard !bound.value.isStopped else { return promise.succeed(.unknown) }
            bound.value.commands[ticket] = promise
            bound.value.step(input)
        }
        return promise.futureResult
    }
}
