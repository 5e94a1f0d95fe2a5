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
            for (id, _) in batch.proposals { book.fail(id, .stopping) }
            for read in batch.reads { read.client(.failure(.stopping)) }
            return
        }
        if !batch.proposals.isEmpty { checkForStall() }
        attempts.add(batch.proposals)
        proposeQueued()
        submitReads(batch.reads)
        scheduleSweep()
    }

    /// Proposes the queued writes, unless too many are already in flight.
    func proposeQueued() {
        let proposals = attempts.nextBatch(ticket: nextTicket, command: book.command(of:))
        if !proposals.isEmpty { step(.propose(proposals)) }
    }

    private func submitReads(_ reads: [ClientRead<RequestInbox.ReadCompletion>]) {
        guard !reads.isEmpty else { return }
        let ticket = nextTicket()
        self.reads.add(reads, under: ticket, at: BootClock.now)
        step(.read([ticket]))
    }

    /// Starts a ``BarrierProbe``, unless one is pending. It bypasses the inbox, which clients can fill.
    func probeBarrier() {
        let probe = board.barrierProbe
        guard !isStopped, core.leader != nil, probe.begin() else { return }
        let now = BootClock.now
        if core.isReadable { return probe.end(passedAt: now) }
        let completion: RequestInbox.ReadCompletion = { result in
            if case .success = result { probe.end(passedAt: BootClock.now) } else { probe.end(passedAt: nil) }
        }
        submitReads([ClientRead(deadline: now + requestTimeout, client: completion)])
        // A healthy node leaves retries to the idle sweep, which saves it a wake-up each second.
        if !probe.hasPassed(at: now) { scheduleSweep() }
    }

    // MARK: Results

    func handleResult(_ result: ProposalResult) {
        switch attempts.handleResult(result, applied: appliedIndex) {
        case .mayBeInLog(let id)?: book.markMayBeInLog(id)
        case .refused(let id, let failure)?: book.fail(id, failure)
        case nil: break
        }
    }

    func handleResult(_ result: ReadResult) {
        reads.handleResult(result)
        completeReads()
    }

    // MARK: Retries and timeouts

    /// Returns the time. After a stall it drops the proposals that waited through it, since their clients may have
    /// repeated them elsewhere (`spec/raft.md` C14).
    @discardableResult
    func checkForStall() -> Instant {
        let now = BootClock.now
        if now.elapsed(since: lastRanAt) >= stallThreshold {
            // Spares the requests that other threads have received since the stall ended.
            let receivedBefore = Instant(nanoseconds: now.nanoseconds - stallThreshold.nanoseconds / 2)
            attempts.drop(through: receivedBefore + requestTimeout)
        }
        lastRanAt = now
        return now
    }

    /// Retries the refused requests, if a leader is known.
    func retryRefusedRequests() {
        guard core.leader != nil else { return }
        checkForStall()
        attempts.requeueRetries()
        proposeQueued()
        submitReads(reads.takeRetries())
    }

    /// Called periodically. Retries waiting requests, and fails those that are past their deadline.
    func retryAndExpireRequests() {
        let now = checkForStall()
        for (id, isInFlight) in attempts.takeExpired(at: now) { book.fail(id, .unavailable, isInFlight: isInFlight) }
        for read in reads.takeExpired(at: now) { read.client(.failure(.unavailable)) }
        attempts.unblockNextBatch()
        retryRefusedRequests()
        proposeQueued()
    }

    /// Gives up on a proposal before its deadline (`spec/raft.md` C14).
    ///
    /// - Parameter refusal: The failure to report if no attempt can be in a log.
    func withdraw(_ id: ProposalID, _ refusal: ProposalFailure) {
        guard book.command(of: id) != nil else { return }
        book.fail(id, refusal, isInFlight: attempts.inFlight.contains(id))
    }

    // MARK: Operator commands

    /// - Returns: The outcome; ``CommandResult/Outcome/unknown`` if the node stops.
    func change(_ change: MembershipChange) -> EventLoopFuture<CommandResult.Outcome> {
        submitCommand { .changeMembership(change, $0) }
    }

    func transferLeadership(to target: NodeID?) -> EventLoopFuture<CommandResult.Outcome> {
        submitCommand { .transferLeadership(to: target, $0) }
    }

    private func submitCommand(_ input: (Ticket) -> Input) -> EventLoopFuture<CommandResult.Outcome> {
        let promise = eventLoop.makePromise(of: CommandResult.Outcome.self)
        let ticket = nextTicket()
        let input = input(ticket)
        let driver = NIOLoopBound(self, eventLoop: eventLoop)
        // Defer to a later event loop iteration: the caller may be another command's completion handler, running inside
        // a core step.
        eventLoop.execute {
            guard !driver.value.isStopped else { return promise.succeed(.unknown) }
            driver.value.commands[ticket] = promise
            driver.value.step(input)
        }
        return promise.futureResult
    }
}
