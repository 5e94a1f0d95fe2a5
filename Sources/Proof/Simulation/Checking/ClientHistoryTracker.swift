import Raft
import Requests

/// Checks the answers that clients received against the order of applied entries (V11–V14, V27; `spec/raft.md`
/// §4.5 A).
///
/// The log index at which an operation took effect is its linearization point. That order must agree with real time,
/// and every answer must be what a register would return at that index.
struct ClientHistoryTracker {
    private struct Effect {
        let index: LogIndex
        let reply: CommandReply
    }

    private struct Version {
        let index: LogIndex
        let value: UInt64
    }

    private struct Token: Hashable {
        let key: UInt64
        let number: UInt64
    }

    private var answerTracker = AnswerTracker()
    /// The index and reply of each executed proposal.
    private var effects: [ProposalID: Effect] = [:]
    /// The versions of each key, in ascending index order.
    private var versions: [UInt64: [Version]] = [:]
    /// The index at which each value was written.
    private var writeIndexByValue: [UInt64: LogIndex] = [:]
    private var tokens: Set<Token> = []
    /// The highest index whose effect any client has observed.
    private var observedIndex = LogIndex.zero
    /// The times at which `observedIndex` advanced.
    private var observedIndexHistory: [(time: VirtualTime, index: LogIndex)] = []
    /// The value of `observedIndex` when each operation began, by operation number.
    private var indexAtStart: [Int: LogIndex] = [:]
    /// The index and value of each served read attempt, by operation number.
    private var servedReads: [Int: [Version]] = [:]
    /// The index of the read whose answer reached the client, by operation number.
    private var readIndexByOperation: [Int: LogIndex] = [:]

    // MARK: The state machine

    /// Records and checks the first time that any node applies this entry.
    mutating func recordApplied(_ command: RegisterCommand, at index: LogIndex, _ result: ApplyResult)
        throws(BrokenRule)
    {
        guard case .command(let id, let reply, let isRepeated) = result else { return }
        try answerTracker.recordApplied(id, at: index, reply, isRepeated: isRepeated)
        guard !isRepeated, reply != .expired else { return }
        effects[id] = Effect(index: index, reply: reply)
        let correctReply = expectedReply(of: command)
        if reply != correctReply {
            throw BrokenRule(
                rule: "V13 linearizable",
                text:
                    "\(command.action) on register \(command.key) at \(index) gives \(reply), and must give \(correctReply)"
            )
        }
        guard reply == .written else { return }
        switch command.action {
        case .put(let value, let token):
            tokens.insert(Token(key: command.key, number: token))
            try recordWrite(value, to: command.key, at: index)
        case .compareAndSet(_, let value): try recordWrite(value, to: command.key, at: index)
        }
    }

    /// The reply that the register must give in its current state.
    private func expectedReply(of command: RegisterCommand) -> CommandReply {
        let value = versions[command.key]?.last?.value ?? 0
        return switch command.action {
        case .put(_, let token): tokens.contains(Token(key: command.key, number: token)) ? .recognized : .written
        case .compareAndSet(let expected, _): expected == value ? .written : .mismatch(value)
        }
    }

    private mutating func recordWrite(_ value: UInt64, to key: UInt64, at index: LogIndex) throws(BrokenRule) {
        versions[key, default: []].append(Version(index: index, value: value))
        guard let first = writeIndexByValue.updateValue(index, forKey: value) else { return }
        throw BrokenRule(
            rule: "V12 exactly once", text: "\(value) is written to register \(key) at \(first) and at \(index)")
    }

    private func value(of key: UInt64, at index: LogIndex) -> UInt64 {
        guard let list = versions[key] else { return 0 }
        var low = 0
        var high = list.count
        while low < high {
            let middle = (low + high) / 2
            if list[middle].index <= index { low = middle + 1 } else { high = middle }
        }
        return low == 0 ? 0 : list[low - 1].value
    }

    // MARK: Nodes

    mutating func recordAnswer(_ id: ProposalID, _ answer: Result<CommandReply, ProposalFailure>) throws(BrokenRule) {
        try answerTracker.recordAnswer(id, answer)
    }

    /// Records and checks a read served by a node that has applied up to `recordApplied`.
    ///
    /// - Parameter read: Returns a register's value on that node.
    mutating func recordServedRead(_ operation: ClientOperation, applied: LogIndex, value read: (UInt64) -> UInt64)
        throws(BrokenRule)
    {
        guard let startIndex = indexAtStart[operation.number] else { return }
        let value = read(operation.key)
        if applied < startIndex {
            throw BrokenRule(
                rule: "V14 fresh reads", text: "a read at \(applied), but \(startIndex) had been seen when it began")
        }
        let expected = self.value(of: operation.key, at: applied)
        if value != expected {
            throw BrokenRule(
                rule: "V13 linearizable",
                text: "register \(operation.key) at \(applied) is \(expected), and \(value) is read")
        }
        servedReads[operation.number, default: []].append(Version(index: applied, value: value))
    }

    /// Checks a node's claim that its state at `recordApplied` includes everything acknowledged before `time`.
    func checkIsCurrent(_ applied: LogIndex, asOf time: VirtualTime) throws(BrokenRule) {
        guard let observation = observedIndexHistory.last(where: { $0.time < time }), applied < observation.index else {
            return
        }
        throw BrokenRule(
            rule: "V14 fresh reads",
            text:
                "a state at \(applied) counts as that of \(time), and \(observation.index) was seen at \(observation.time)"
        )
    }

    // MARK: Clients

    mutating func recordInvocation(_ operation: ClientOperation) { indexAtStart[operation.number] = observedIndex }

    mutating func recordCompletion(_ operation: ClientOperation) throws(BrokenRule) {
        let startIndex = indexAtStart.removeValue(forKey: operation.number) ?? .zero
        switch operation.outcome {
        case .read(let value)?:
            guard
                let index = servedReads.removeValue(forKey: operation.number)?.first(where: { $0.value == value })?
                    .index
            else {
                throw BrokenRule(
                    rule: "V13 linearizable",
                    text: "\(value) is read from register \(operation.key), and no node served it")
            }
            readIndexByOperation[operation.number] = index
            advanceObservedIndex(index, operation)
        case .written?, .mismatch?:
            guard let index = index(of: operation) else {
                throw BrokenRule(
                    rule: "V11 durability", text: "operation \(operation.number) is acknowledged and was never applied")
            }
            if index <= startIndex {
                throw BrokenRule(
                    rule: "V13 linearizable",
                    text:
                        "operation \(operation.number) took effect at \(index), but \(startIndex) had been seen when it began"
                )
            }
            advanceObservedIndex(index, operation)
        case .unknown?, .failed?, nil: servedReads[operation.number] = nil
        }
    }

    private mutating func advanceObservedIndex(_ index: LogIndex, _ operation: ClientOperation) {
        guard index > observedIndex else { return }
        observedIndex = index
        observedIndexHistory.append((operation.end ?? .zero, index))
    }

    // MARK: Final checks

    /// Returns the index at which a write took effect or a read was served; nil if there is none.
    func index(of operation: ClientOperation) -> LogIndex? {
        guard let value = operation.value else { return readIndexByOperation[operation.number] }
        guard case .mismatch(let actualValue)? = operation.outcome else { return writeIndexByValue[value] }
        return operation.proposal.flatMap { effects[$0] }.flatMap {
            $0.reply == .mismatch(actualValue) ? $0.index : nil
        }
    }

    /// V11 and V27: every acknowledged write was applied, and no failed or mismatched write was.
    func checkFinalHistory(_ history: [ClientOperation]) throws(BrokenRule) {
        for operation in history {
            guard let value = operation.value else { continue }
            let isApplied = writeIndexByValue[value] != nil
            switch operation.outcome {
            case .written? where !isApplied:
                throw BrokenRule(
                    rule: "V11 durability", text: "operation \(operation.number) is acknowledged and not in the history"
                )
            case .mismatch? where isApplied, .failed? where isApplied:
                throw BrokenRule(
                    rule: "V27 refused is not done", text: "operation \(operation.number) failed and is in the history")
            default: break
            }
        }
    }
}
