import Raft
import Requests

/// Client behaviour: starting operations, waiting, retrying on another node, and giving up.
extension World {
    func addClient() {
        clients.append(Client(knownValues: Array(repeating: 0, count: mix.keyCount)))
        let generation = 0
        push(.client(clients.count - 1, generation: generation), in: rng.around(mix.thinkMean) + mix.electionTimeout)
    }

    /// Handles a client's timer: retries the current operation after a timeout, or starts the next one.
    func clientTimerFires(_ clientIndex: Int, _ generation: Int) throws(Finding) {
        guard clients[clientIndex].generation == generation else { return }
        if clients[clientIndex].operationIndex != nil { return try retryOperation(clientIndex) }
        if phase == .settling { return scheduleClientTimer(clientIndex, mix.electionTimeout) }
        try beginRandomOperation(clientIndex)
    }

    private func scheduleClientTimer(_ clientIndex: Int, _ interval: Interval) {
        clients[clientIndex].generation += 1
        push(.client(clientIndex, generation: clients[clientIndex].generation), in: interval)
    }

    private func beginRandomOperation(_ clientIndex: Int) throws(Finding) {
        let key = rng.below(mix.keyCount)
        if rng.chance(perMille: mix.readPerMille) {
            try beginOperation(clientIndex, .get, on: key)
        } else if rng.chance(perMille: mix.compareAndSetPerMille) {
            try beginOperation(
                clientIndex, .compareAndSet(expected: clients[clientIndex].knownValues[key], new: newValue()), on: key)
        } else {
            try beginOperation(clientIndex, .put(newValue()), on: key)
        }
    }

    func beginOperation(_ clientIndex: Int, _ kind: ClientOperation.Kind, on key: Int) throws(Finding) {
        let operation = ClientOperation(
            number: history.count, client: clientIndex, key: UInt64(key), kind: kind, begin: now, end: nil,
            outcome: nil,
            proposal: nil)
        history.append(operation)
        clients[clientIndex].operationIndex = operation.number
        clients[clientIndex].attemptCount = 0
        clients[clientIndex].openAttemptCount = 0
        try observer.invoked(operation, in: self)
        startAttempt(operation)
    }

    /// Returns a number that is unique among all values and tokens.
    private func newValue() -> UInt64 {
        defer { nextValue += 1 }
        return nextValue
    }

    // MARK: Attempts

    private func request(for operation: ClientOperation) -> Attempt.Request {
        switch operation.kind {
        case .get: return .read
        case .put(let value):
            let usesNewToken = isPlanted(.retryUnderNewToken) && clients[operation.client].attemptCount > 0
            return .write(.put(value, token: usesNewToken ? newValue() : value))
        case .compareAndSet(let expected, let new): return .write(.compareAndSet(expected: expected, new: new))
        }
    }

    private func startAttempt(_ operation: ClientOperation) {
        let index = operation.client
        if clients[index].attemptCount > 0, operation.isWrite { coverage.mark(.writeRetried) }
        let request = request(for: operation)
        let target = chooseTarget(index)
        clients[index].targetNode = target
        clients[index].attemptCount += 1
        scheduleClientTimer(index, rng.between(mix.electionTimeout, mix.electionTimeout * 3))
        send(request, for: operation, to: target, in: rng.around(mix.delayMean))
        // Sometimes send a duplicate with its own target and delay; it may arrive after the client has moved on to
        // another operation.
        if phase == .safety, mix.duplicatePerMille > 0, rng.chance(perMille: mix.duplicatePerMille) {
            send(
                request, for: operation, to: rng.below(nodes.count),
                in: rng.around(rng.one(of: [mix.thinkMean * 3, mix.electionTimeout * 5])))
        }
    }

    private func send(_ request: Attempt.Request, for operation: ClientOperation, to node: Int, in delay: Interval) {
        clients[operation.client].openAttemptCount += 1
        let attempt = Attempt(
            number: nextAttempt, client: operation.client, operationIndex: operation.number, key: operation.key,
            request: request,
            generation: clients[operation.client].generation, node: node)
        nextAttempt += 1
        if !shouldDropClientMessage { push(.request(slot: requests.put(attempt)), in: delay) }
    }

    var shouldDropClientMessage: Bool {
        phase == .safety && mix.clientDropPerMille > 0 && rng.chance(perMille: mix.clientDropPerMille)
    }

    /// Usually picks the node of the last attempt, and otherwise a random one. In the liveness phase, picks only healed
    /// nodes.
    private func chooseTarget(_ clientIndex: Int) -> Int {
        if let target = clients[clientIndex].targetNode, rng.chance(perMille: 800),
            survivors.isEmpty || survivors.contains(target)
        {
            return target
        }
        if !survivors.isEmpty { return rng.one(of: survivors) }
        return rng.below(nodes.count)
    }

    private func retryOperation(_ clientIndex: Int) throws(Finding) {
        guard let number = clients[clientIndex].operationIndex else { return }
        clients[clientIndex].targetNode = nil
        if clients[clientIndex].attemptCount >= mix.attemptsMax, phase != .liveness || rng.chance(perMille: 300) {
            return try abandonOperation(clientIndex)
        }
        startAttempt(history[number])
    }

    // MARK: Completion

    private func abandonOperation(_ clientIndex: Int) throws(Finding) {
        guard let number = clients[clientIndex].operationIndex else { return }
        let mayHaveExecuted =
            history[number].isWrite && clients[clientIndex].openAttemptCount > 0 && !isPlanted(.unknownReportedAsFailed)
        if mayHaveExecuted { coverage.mark(.writeUnknown) }
        try finishOperation(clientIndex, mayHaveExecuted ? .unknown : .failed)
    }

    private func finishOperation(_ clientIndex: Int, _ outcome: ClientOperation.Outcome, by attempt: Attempt? = nil)
        throws(Finding)
    {
        guard let number = clients[clientIndex].operationIndex else { return }
        history[number].end = now
        history[number].outcome = outcome
        history[number].proposal = attempt?.proposal
        updateClientState(clientIndex, outcome, history[number])
        clients[clientIndex].operationIndex = nil
        note { "client \(clientIndex) finishes \(self.history[number])" }
        try observer.finished(history[number], in: self)
        scheduleClientTimer(clientIndex, rng.around(mix.thinkMean) + Interval(nanoseconds: 1_000))
    }

    private func updateClientState(_ clientIndex: Int, _ outcome: ClientOperation.Outcome, _ operation: ClientOperation)
    {
        let beganInLivenessPhase = phase == .liveness && operation.begin >= livenessBegin
        switch outcome {
        case .read(let value):
            clients[clientIndex].knownValues[Int(operation.key)] = value
            if beganInLivenessPhase { clients[clientIndex].livenessReadCount += 1 }
        case .mismatch(let value):
            clients[clientIndex].knownValues[Int(operation.key)] = value
            if beganInLivenessPhase { clients[clientIndex].livenessWriteCount += 1 }
        case .written:
            clients[clientIndex].knownValues[Int(operation.key)] = operation.value ?? 0
            if beganInLivenessPhase { clients[clientIndex].livenessWriteCount += 1 }
        case .unknown, .failed: break
        }
    }

    func answerArrives(_ slot: Int) throws(Finding) {
        let answer = replies.take(slot)
        let index = answer.attempt.client
        guard clients[index].operationIndex == answer.attempt.operationIndex else { return }
        switch answer.outcome {
        case .value(let value): try finishOperation(index, .read(value))
        case .reply(.written), .reply(.recognized):
            coverage.mark(.writeAnswered)
            try finishOperation(index, .written, by: answer.attempt)
        case .reply(.mismatch(let value)):
            // The mismatch is conclusive only for a sole attempt: another one may have written earlier, or may write
            // later.
            let isOnlyAttempt = clients[index].openAttemptCount == 1
            coverage.mark(isOnlyAttempt ? .writeAnswered : .writeUnknown)
            try finishOperation(index, isOnlyAttempt ? .mismatch(value) : .unknown, by: answer.attempt)
        case .reply(.expired), .failure(.outcomeUnknown), .connectionBroken:
            try attemptFailed(answer, mayHaveExecuted: true)
        case .failure, .connectionRefused: try attemptFailed(answer, mayHaveExecuted: false)
        }
    }

    private func attemptFailed(_ answer: Answer, mayHaveExecuted: Bool) throws(Finding) {
        let index = answer.attempt.client
        if !mayHaveExecuted { clients[index].openAttemptCount -= 1 }
        if case .write = answer.attempt.request {
            coverage.mark(mayHaveExecuted ? .writeUnknown : .writeRefused)
        } else {
            coverage.mark(.readFailed)
        }
        guard clients[index].generation == answer.attempt.generation else { return }
        if case .failure(.needsUpgrade) = answer.outcome { return try abandonOperation(index) }
        // Back off, since there may be no leader for a while. The timer triggers the retry.
        scheduleClientTimer(
            index, rng.around(Interval(nanoseconds: mix.electionTimeout.nanoseconds / 4)) + Interval(nanoseconds: 1_000)
        )
    }
}
