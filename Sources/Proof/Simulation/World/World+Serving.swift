import Raft
import Requests

/// Serves simulated clients in the same steps as a real node's threads. The components in ``ClientRequestTracker`` make
/// the decisions.
extension World {
    // MARK: Request threads

    func requestArrives(_ slot: Int) throws(Finding) {
        let attempt = requests.peek(slot)
        let node = nodes[attempt.node]
        guard node.isRunning else {
            _ = requests.take(slot)
            return send(.connectionRefused, to: attempt)
        }
        if postpone(.request(slot: slot), for: node) { return }
        _ = requests.take(slot)
        node.desk.unansweredCount += 1
        scheduleSweep(node)
        let deadline = node.clock.reading(at: now) + mix.requestTime
        switch attempt.request {
        case .read:
            if node.core.isReadable {
                coverage.mark(.readWithoutRound)
                return try serveRead(attempt, at: node)
            }
            try wakeDriver(
                node, node.desk.newRequests.add(ClientRead(deadline: deadline, client: attempt)), for: attempt)
        case .write(let action): try propose(action, deadline: deadline, for: attempt, at: node)
        }
    }

    private func propose(
        _ action: RegisterCommand.Action, deadline: Instant, for attempt: Attempt, at node: SimulatedNode
    ) throws(Finding) {
        let id = ProposalID(high: node.id.raw, low: attempt.number)
        var attempt = attempt
        attempt.proposal = id
        let command = RegisterCommand(
            id: id, basis: max(node.machine.applied.index.raw, 1), key: attempt.key, action: action)
        let level = isPlanted(.unknownEntrySkipped) ? 0 : command.featureLevel
        let payload = command.encoded(padding: rng.below(mix.paddingMax))
        try observer.proposed(id, at: node, in: self)
        guard
            node.desk.proposals.open(
                id, Command(payload, onlyIfTerm: drawOnlyIfTerm(node), featureLevel: level), for: attempt)
        else {
            coverage.mark(.requestRefused)
            return try answer(attempt, .failure(.overloaded), by: node)
        }
        try wakeDriver(node, node.desk.newRequests.add(id, deadline: deadline), for: attempt)
    }

    private func wakeDriver(_ node: SimulatedNode, _ addResult: NewRequests<Attempt>.AddResult, for attempt: Attempt)
        throws(Finding)
    {
        switch addResult {
        case .needsWakeUp:
            push(.takeRequests(node: node.position, life: node.life), in: rng.around(Interval(nanoseconds: 50_000)))
        case .wakeUpPending: break
        case .refusedFull, .refusedClosed:
            coverage.mark(.requestRefused)
            try answer(attempt, .failure(.overloaded), by: node)
        }
    }

    private func serveRead(_ attempt: Attempt, at node: SimulatedNode) throws(Finding) {
        coverage.mark(node.core.role == .leader ? .readAtLeader : .readAtFollower)
        try observer.readServed(history[attempt.operationIndex], by: node, in: self)
        try answer(attempt, .value(node.machine.value(of: attempt.key)), by: node)
    }

    // MARK: The driver

    func takeRequests(_ node: SimulatedNode) throws(Finding) {
        let batch = node.desk.newRequests.take()
        node.desk.attempts.add(batch.proposals)
        try proposeBatch(node)
        try submitReads(batch.reads, at: node)
    }

    func proposeBatch(_ node: SimulatedNode) throws(Finding) {
        guard node.isRunning else { return }
        let tracker = node.desk
        let proposals = tracker.attempts.nextBatch(ticket: tracker.nextTicket, command: tracker.proposals.command(of:))
        guard !proposals.isEmpty else { return }
        if proposals.count > 1 { coverage.mark(.proposalsGathered) }
        try step(node, .propose(proposals))
    }

    private func submitReads(_ reads: [ClientRead<Attempt>], at node: SimulatedNode) throws(Finding) {
        guard !reads.isEmpty, node.isRunning else { return }
        let ticket = node.desk.nextTicket()
        node.desk.reads.add(reads, under: ticket, at: node.clock.reading(at: now))
        try step(node, .read([ticket]))
    }

    func conclude(_ result: ProposalResult, at node: SimulatedNode) throws(Finding) {
        markResultCoverage(result)
        switch node.desk.attempts.handleResult(result, applied: node.desk.appliedIndex) {
        case .mayBeInLog(let id)?: node.desk.proposals.markMayBeInLog(id)
        case .refused(let id, let failure)?: try failProposal(id, failure, at: node)
        case nil: break
        }
    }

    private func markResultCoverage(_ result: ProposalResult) {
        switch result.outcome {
        case .committed: break
        case .refused: coverage.mark(.attemptRefused)
        case .unknown: coverage.mark(.attemptLost)
        }
    }

    func conclude(_ result: ReadResult, at node: SimulatedNode) throws(Finding) {
        node.desk.reads.handleResult(result)
        try completeReads(node)
    }

    private func completeReads(_ node: SimulatedNode) throws(Finding) {
        for read in node.desk.reads.takeServable(through: node.desk.appliedIndex) {
            try serveRead(read.client, at: node)
        }
        if let moment = node.desk.reads.currentAsOf { try observer.isCurrent(node, asOf: moment, in: self) }
    }

    /// Notifies the driver of the state machine's applied index.
    func applierAdvanced(_ node: SimulatedNode) throws(Finding) {
        let applied = node.machine.applied.index
        guard applied > node.desk.appliedIndex else { return }
        node.desk.appliedIndex = applied
        node.desk.attempts.recordApplied(applied)
        try step(node, .applied(applied))
        if node.isRunning { try completeReads(node) }
    }

    /// Notifies the driver that a snapshot has replaced the state.
    func snapshotInstalled(_ snapshot: SnapshotImage, at node: SimulatedNode) throws(Finding) {
        node.desk.appliedIndex = snapshot.last.index
        node.desk.attempts.recordApplied(snapshot.last.index)
        try step(node, .snapshotInstalled(snapshot))
        if node.isRunning { try completeReads(node) }
    }

    /// Retries refused proposals and reads if a leader is known.
    func retryParked(_ node: SimulatedNode) throws(Finding) {
        guard node.isRunning, node.core.leader != nil else { return }
        node.desk.attempts.requeueRetries()
        try proposeBatch(node)
        if node.isRunning { try submitReads(node.desk.reads.takeRetries(), at: node) }
    }

    // MARK: Periodic sweeps

    /// Schedules a sweep only while a request is unanswered, so that sweeps do not dominate a run.
    func scheduleSweep(_ node: SimulatedNode) {
        guard !node.desk.isSweepScheduled, node.desk.unansweredCount > 0 else { return }
        node.desk.isSweepScheduled = true
        push(
            .sweep(node: node.position, life: node.life), in: Interval(nanoseconds: mix.electionTimeout.nanoseconds / 5)
        )
    }

    func sweepRequests(_ node: SimulatedNode) throws(Finding) {
        let tracker = node.desk
        let nodeTime = node.clock.reading(at: now)
        tracker.isSweepScheduled = false
        for (id, isInFlight) in tracker.attempts.takeExpired(at: nodeTime) {
            try failProposal(id, .unavailable, isInFlight: isInFlight, at: node)
        }
        for read in tracker.reads.takeExpired(at: nodeTime) {
            try answer(read.client, .failure(.unavailable), by: node)
        }
        tracker.attempts.unblockNextBatch()
        try retryParked(node)
        try proposeBatch(node)
        guard node.isRunning else { return }
        try observer.swept(node, in: self)
        scheduleSweep(node)
    }

    private func failProposal(
        _ id: ProposalID, _ refusal: ProposalFailure, isInFlight: Bool = false, at node: SimulatedNode
    )
        throws(Finding)
    {
        guard let (attempt, failure) = node.desk.proposals.giveUp(id, refusal, isInFlight: isInFlight) else { return }
        coverage.mark(.requestGivenUp)
        try answer(attempt, .failure(failure), by: node)
    }

    // MARK: Answers

    /// Called when the apply thread applies a proposal; answers its client if that client is waiting on this node.
    func answerProposer(_ node: SimulatedNode, _ result: ApplyResult) throws(Finding) {
        guard case .command(let id, let reply, let isRepeated) = result else { return }
        if isRepeated { coverage.mark(.proposalRepeated) }
        if reply == .expired { coverage.mark(.proposalExpired) }
        if reply == .recognized { coverage.mark(.writeRecognized) }
        guard let attempt = node.desk.proposals.removeApplied(id) else { return }
        if isRepeated { coverage.mark(.answeredFromMemory) }
        try answer(attempt, .reply(reply), by: node)
    }

    private func answer(_ attempt: Attempt, _ outcome: Answer.AttemptOutcome, by node: SimulatedNode) throws(Finding) {
        node.desk.unansweredCount -= 1
        if let id = attempt.proposal {
            switch outcome {
            case .reply(let reply): try observer.answered(id, .success(reply), by: node, in: self)
            case .failure(let failure): try observer.answered(id, .failure(failure), by: node, in: self)
            case .value, .connectionBroken, .connectionRefused: preconditionFailure("no node says this to a proposer")
            }
        }
        send(outcome, to: attempt)
    }

    private func send(_ outcome: Answer.AttemptOutcome, to attempt: Attempt) {
        if shouldDropClientMessage { return }
        push(.reply(slot: replies.put(Answer(attempt: attempt, outcome: outcome))), in: rng.around(mix.delayMean))
    }

    // MARK: Shutdown and crashes

    /// Handles a graceful shutdown: fails every pending request with what the node knows of its outcome.
    func failPendingRequests(of node: SimulatedNode) throws(Finding) {
        let tracker = node.desk
        tracker.newRequests.close()
        coverage.mark(.clientsDismissed)
        let reads = tracker.newRequests.take().reads + tracker.reads.takeAll()
        for attempt in sortedByNumber(reads.map(\.client)) { try answer(attempt, .failure(.stopping), by: node) }
        let writes = tracker.proposals.giveUpAll(.stopping, inFlight: tracker.attempts.inFlight)
        for (attempt, failure) in writes.sorted(by: { $0.client.number < $1.client.number }) {
            try answer(attempt, .failure(failure), by: node)
        }
    }

    /// Handles a crash: some clients see their connection break, and the others get no response.
    func breakClientConnections(of node: SimulatedNode) {
        let tracker = node.desk
        let reads = tracker.newRequests.take().reads + tracker.reads.takeAll()
        let writes = tracker.proposals.giveUpAll(.stopping, inFlight: [])
        for attempt in sortedByNumber(reads.map(\.client) + writes.map(\.client)) where rng.chance(perMille: 500) {
            send(.connectionBroken, to: attempt)
        }
    }

    /// Sorts attempts for determinism, since they come from hash tables.
    private func sortedByNumber(_ attempts: [Attempt]) -> [Attempt] { attempts.sorted { $0.number < $1.number } }
}
