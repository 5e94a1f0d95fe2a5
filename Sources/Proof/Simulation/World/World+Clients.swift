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
    func clientTimerFires(_ index: Int, _ generation: Int) throws(Finding) {
        guard clients[index].generation == generation else { return }
        if clients[index].operation != nil { return try retry(index) }
        if phase == .settling { return wait(index, mix.electionTimeout) }
        try begin(index)
    }

    private func wait(_ index: Int, _ interval: Interval) {
        clients[index].generation += 1
        push(.client(index, generation: clients[index].generation), in: interval)
    }

    private func begin(_ index: Int) throws(Finding) {
        let key = rng.below(mix.keyCount)
        if rng.chance(perMille: mix.readPerMille) {
            try begin(index, .get, on: key)
        } else if rng.chance(perMille: mix.compareAndSetPerMille) {
            try begin(index, .compareAndSet(expected: clients[index].knownValues[key], new: newValue()), on: key)
        } else {
            try begin(index, .put(newValue()), on: key)
        }
    }

    func begin(_ index: Int, _ kind: ClientOperation.Kind, on key: Int) throws(Finding) {
        let operation = ClientOperation(
            number: history.count, client: index, key: UInt64(key), kind: kind, begin: now, end: nil, outcome: nil,
            proposal: nil)
        history.append(operation)
        clients[index].operation = operation.number
        clients[index].attempts = 0
        clients[index].openAttempts = 0
        try observer.invoked(operation, in: self)
        attempt(operation)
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
            let isRenewed = isPlanted(.retryUnderNewToken) && clients[operation.client].attempts > 0
            return .write(.put(value, token: isRenewed ? newValue() : value))
        case .compareAndSet(let expected, let new): return .write(.compareAndSet(expected: expected, new: new))
        }
    }

    private func attempt(_ operation: ClientOperation) {
        let index = operation.client
        if clients[index].attempts > 0, operation.isWrite { coverage.mark(.writeRetried) }
        let request = request(for: operation)
        let target = chooseTarget(index)
        clients[index].target = target
        clients[index].attempts += 1
        wait(index, rng.between(mix.electionTimeout, mix.electionTimeout * 3))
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
        clients[operation.client].openAttempts += 1
        let attempt = Attempt(
            number: nextAttempt, client: operation.client, operation: operation.number, key: operation.key,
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
    private func chooseTarget(_ index: Int) -> Int {
        if let target = clients[index].target, rng.chance(perMille: 800),
            survivors.isEmpty || survivors.contains(target)
        {
            return target
        }
        if !survivors.isEmpty { return rng.one(of: survivors) }
        return rng.below(nodes.count)
    }

    private func retry(_ index: Int) throws(Finding) {
        guard let number = clients[index].operation else { return }
        clients[index].target = nil
        if clients[index].attempts >= mix.attemptsMax, phase != .liveness || rng.chance(perMille: 300) {
            return try giveUp(index)
        }
        attempt(history[number])
    }

    // MARK: Completion

    private func giveUp(_ index: Int) throws(Finding) {
        guard let number = clients[index].operation else { return }
        let isOpen = history[number].isWrite && clients[index].openAttempts > 0 && !isPlanted(.unknownReportedAsFailed)
        if isOpen { coverage.mark(.writeUnknown) }
        try finish(index, isOpen ? .unknown : .failed)
    }

    private func finish(_ index: Int, _ outcome: ClientOperation.Outcome, by attempt: Attempt? = nil) throws(Finding) {
        guard let number = clients[index].operation else { return }
        history[number].end = now
        history[number].outcome = outcome
        history[number].proposal = attempt?.proposal
        updateClientState(index, outcome, history[number])
        clients[index].operation = nil
        note { "client \(index) finishes \(self.history[number])" }
        try observer.finished(history[number], in: self)
        wait(index, rng.around(mix.thinkMean) + Interval(nanoseconds: 1_000))
    }

    private func updateClientState(_ index: Int, _ outcome: ClientOperation.Outcome, _ operation: ClientOperation) {
        let isFresh = phase == .liveness && operation.begin >= livenessBegin
        switch outcome {
        case .read(let value):
            clients[index].knownValues[Int(operation.key)] = value
            if isFresh { clients[index].freshReads += 1 }
        case .mismatch(let value):
            clients[index].knownValues[Int(operation.key)] = value
            if isFresh { clients[index].freshWrites += 1 }
        case .written:
            clients[index].knownValues[Int(operation.key)] = operation.value ?? 0
            if isFresh { clients[index].freshWrites += 1 }
        case .unknown, .failed: break
        }
    }

    func answerArrives(_ slot: Int) throws(Finding) {
        let answer = replies.take(slot)
        let index = answer.attempt.client
        guard clients[index].operation == answer.attempt.operation else { return }
        switch answer.content {
        case .value(let value): try finish(index, .read(value))
        case .reply(.written), .reply(.recognized):
            coverage.mark(.writeAnswered)
            try finish(index, .written, by: answer.attempt)
        case .reply(.mismatch(let value)):
            // The mismatch is conclusive only for a sole attempt: another one may have written earlier, or may write
            // later.
            let isOnlyAttempt = clients[index].openAttempts == 1
            coverage.mark(isOnlyAttempt ? .writeAnswered : .writeUnknown)
            try finish(index, isOnlyAttempt ? .mismatch(value) : .unknown, by: answer.attempt)
        case .reply(.expired), .failure(.outcomeUnknown), .connectionBroken: try attemptFailed(answer, isOpen: true)
        case .failure, .connectionRefused: try attemptFailed(answer, isOpen: false)
        }
    }

    private func attemptFailed(_ answer: Answer, isOpen: Bool) throws(Finding) {
        let index = answer.attempt.client
        if !isOpen { clients[index].openAttempts -= 1 }
        if case .write = answer.attempt.request {
            coverage.mark(isOpen ? .writeUnknown : .writeRefused)
        } else {
            coverage.mark(.readFailed)
        }
        guard clients[index].generation == answer.attempt.generation else { return }
        if case .failure(.needsUpgrade) = answer.content { return try giveUp(index) }
        // Back off, since there may be no leader for a while. The timer triggers the retry.
        wait(
            index, rng.around(Interval(nanoseconds: mix.electionTimeout.nanoseconds / 4)) + Interval(nanoseconds: 1_000)
        )
    }
}
