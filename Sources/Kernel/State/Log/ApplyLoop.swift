internal import LMDB
internal import Logging
internal import Requests

/// What the apply thread does; its state is never seen by another.
struct ApplyLoop: ~Copyable {
    /// Largest transaction, in entries and in bytes of entries. The entries of a transaction share the pages that they change, but nothing is
    /// answered while it is committed.
    private static let entriesPerCommitMax = 2_048
    private static let bytesPerCommitMax = 8 << 20
    /// Oldest transaction. Findings and metrics do not ask for a commit, so they lag by up to this much.
    private static let transactionAgeMax = Duration.seconds(1)
    /// How many entries are applied before others are told, if nobody waits for the end of the batch. Each time wakes a thread.
    private static let entriesPerAnnouncement = 32
    /// How long an idle thread waits for more before it commits, in milliseconds. Each entry of the transaction adds one: a pause in a stream of
    /// writes is more likely a slow sync than their end.
    private static let idleMilliseconds = (min: 20, max: 200)
    /// How long to wait before a commit that met a full disk is tried again, in milliseconds.
    private static let retryMilliseconds = 100
    /// Busy nodes commit at different entries. So they also compare their rows at the first mutation of each such period of its time.
    private static let comparisonMilliseconds: Int64 = 4_000

    private let stateMachine: any ReplicatedStateMachine
    private let schema: Schema
    private let logger: Logger
    private unowned let owner: Applier

    private var transaction: WriteTransaction?
    /// What the transaction still lacks.
    private var deferred = DeferredDebts()
    private var lastCommitted: UInt64
    /// Applied since others were last told how far the state is.
    private var sinceAnnounced = 0
    /// Taken from the queue, not applied yet.
    private var waiting: ArraySlice<Applier.Work> = []
    /// Applied since the last commit; applied again if the commit fails. Until then they stay sealed, which shares their memory with the log.
    private var uncommitted: [Applier.Entry] = []
    private var uncommittedByteCount = 0
    /// When the first of them was applied.
    private var uncommittedSince = ContinuousClock.now
    /// Whether others wait for what is not committed to be on the disk, and no later commit may come to put it there.
    private var wantsSync = false
    /// Of the entry that is being applied.
    private var completion: (@Sendable (Result<Outcome, ProposalFailure>) -> Void)?
    /// The node stops while the disk is full: the rest is the log's, until the next start.
    private var isAbandoned = false
    private var comparedPeriod: Int64 = 0

    init(stateMachine: any ReplicatedStateMachine, lastCommitted: UInt64, logger: Logger, owner: Applier) {
        self.stateMachine = stateMachine
        schema = stateMachine.schema
        self.lastCommitted = lastCommitted
        self.logger = logger
        self.owner = owner
    }

    mutating func run() throws {
        owner.tellChecksum(stateMachine.environment.contentChecksum, at: lastCommitted)
        while !isAbandoned {
            let patience = min(Self.idleMilliseconds.min + uncommitted.count, Self.idleMilliseconds.max)
            let (works, isClosed) = owner.take(waiting: uncommitted.isEmpty ? nil : patience)
            waiting = works[...]
            while !isAbandoned, let work = waiting.popFirst() {
                switch work {
                case .entry(let entry): try apply(entry)
                case .install(let image): try install(image)
                }
                owner.noteProgress()
                sinceAnnounced += 1
                if waiting.isEmpty && owner.isAwaited || sinceAnnounced >= Self.entriesPerAnnouncement {
                    sinceAnnounced = 0
                    owner.announce()
                }
                if uncommitted.count >= Self.entriesPerCommitMax || uncommittedByteCount >= Self.bytesPerCommitMax { try commit() }
            }
            if works.isEmpty || owner.isCommitWanted || .now - uncommittedSince >= Self.transactionAgeMax { try commit() }
            if isClosed && works.isEmpty { return }
        }
        // An image among them is installed at the next start.
        try keepUnanswered(waiting + owner.take(waiting: 0).elements)
    }

    private mutating func apply(_ sealed: Applier.Entry) throws {
        // Covered by an image that was installed meanwhile.
        guard sealed.index > owner.appliedIndex else { return }
        let entry = try opened(sealed)
        let effects = keep(sealed, opened: entry)
        completion = entry.completion
        if effects.commit == .behindReads {
            // Reads of single resources go on meanwhile. Whoever must see everything waits for the next commit, which comes behind the work.
            owner.didApply(entry.index)
            owner.announce()
        }
        var outcome: Outcome?
        var isUncommitted = true
        do {
            var open = if let open = transaction.take() { open } else { try stateMachine.environment.beginWrite() }
            outcome = try stateMachine.apply(entry, in: &open, deferring: deferred)
            if entry.index % Applier.hashInterval == 0 { owner.tellHash(try stateMachine.stateHash(in: open), at: entry.index) }
            if beginsComparisonPeriod(entry) {
                try stateMachine.store(deferred, in: &open)
                owner.tellChecksum(stateMachine.environment.contentChecksum(in: open), at: entry.index, isPeriodic: true)
            }
            transaction = consume open
        } catch let error as LMDBError {
            // Its keys may be forgotten before it is opened again, and it must still get an outcome of its own.
            uncommitted[uncommitted.count - 1].content = entry.content
            (outcome, isUncommitted) = try recover(from: error)
        }
        guard isUncommitted else { return }
        if case .mutation(let mutation) = entry.content, let outcome {
            owner.didApply(entry.index, (mutation, effects))
            if effects.commit == .beforeAnswer { try commit() }
            answer(.success(outcome))
            owner.tell(mutation, outcome)
        } else {
            owner.didApply(entry.index)
        }
    }

    private mutating func beginsComparisonPeriod(_ entry: Applier.Entry) -> Bool {
        guard case .mutation(let mutation) = entry.content else { return false }
        let period = mutation.at.millisecondsSince1970 / Self.comparisonMilliseconds
        return exchange(&comparedPeriod, with: max(period, comparedPeriod)) < period
    }

    private mutating func install(_ image: Applier.Image) throws {
        try commit()
        guard !isAbandoned else { return }
        owner.setInstalling(true)
        let summary = try stateMachine.installFromPeer(snapshot: image.path, willShow: owner.willShowImage)
        owner.setInstalling(false)
        lastCommitted = summary.head.header.position.appliedIndex
        owner.setRemovableIndex(lastCommitted)
        owner.tellChecksum(stateMachine.environment.contentChecksum, at: lastCommitted)
        owner.didApply(lastCommitted)
        owner.didCommit()
        image.completion(summary)
    }

    private mutating func commit() throws {
        while !uncommitted.isEmpty, !isAbandoned {
            do {
                guard var open = transaction.take() else { preconditionFailure("what is not committed was applied in an open transaction") }
                try stateMachine.store(deferred, in: &open)
                try open.commit()
                didCommit()
            } catch let error as LMDBError {
                _ = try recover(from: error)
            }
        }
    }

    private mutating func didCommit() {
        owner.setRemovableIndex(lastCommitted)
        if let last = uncommitted.last { lastCommitted = last.index }
        owner.tellChecksum(stateMachine.environment.contentChecksum, at: lastCommitted)
        // After a sync that fails, so does the next write.
        if wantsSync, (try? stateMachine.environment.synchronize()) != nil { owner.setRemovableIndex(lastCommitted) }
        wantsSync = false
        uncommitted.removeAll(keepingCapacity: true)
        uncommittedByteCount = 0
        owner.didCommit()
        owner.announce()
    }

    private mutating func answer(_ result: Result<Outcome, ProposalFailure>) {
        completion?(result)
        completion = nil
    }

    private func opened(_ sealed: Applier.Entry) throws -> Applier.Entry {
        guard case .sealed(let bytes) = sealed.content else { return sealed }
        var entry = sealed
        do { entry.content = .mutation(try stateMachine.openMutation(bytes)) } catch is RetiredEntry { entry.content = .noop }
        return entry
    }

    /// - Returns: The effects of the entry's command.
    @discardableResult
    private mutating func keep(_ entry: Applier.Entry, opened: Applier.Entry) -> CommandEffects {
        var durable = entry
        durable.completion = nil
        if uncommitted.isEmpty { uncommittedSince = .now }
        uncommitted.append(durable)
        uncommittedByteCount += entry.byteCount
        guard case .mutation(let mutation) = opened.content else { return .none }
        let effects = mutation.command.value.effects(in: schema)
        if effects.commit == .withSync { wantsSync = true }
        return effects
    }

    /// Keeps entries to be applied when there is room; their callers, and the one being served, need not wait for that.
    private mutating func keepUnanswered(_ works: ArraySlice<Applier.Work>) throws {
        answer(.failure(.outcomeUnknown))
        for case .entry(let entry) in works where entry.index > owner.appliedIndex {
            keep(entry, opened: try opened(entry))
            entry.completion?(.failure(.outcomeUnknown))
        }
    }

    // MARK: Trouble

    /// Applies everything since the last commit again in a fresh transaction, once there is room.
    ///
    /// The outcomes are the ones that were already given out, since `apply` is deterministic.
    ///
    /// - Returns: The outcome of the last entry, which is not committed yet, if it has one; false if a full disk kept everybody waiting: then
    ///   all is committed, or abandoned because the node stops.
    private mutating func recover(from first: LMDBError) throws -> (outcome: Outcome?, isUncommitted: Bool) {
        var error = first
        var hasStalled = false
        while true {
            switch error.code {
            case .mapFull:
                let statistics = try stateMachine.environment.statistics()
                try stateMachine.environment.growMap(toAtLeast: statistics.mapSizeBytes * 2)
            case .diskFull:
                hasStalled = true
                try waitForSpace()
                if isAbandoned { return (nil, false) }
            default: throw error
            }
            do {
                let outcomes = try applyAgain()
                guard hasStalled else { return (outcomes.last?.outcome, true) }
                try commitAfterStall()
                for (mutation, outcome) in outcomes { owner.tell(mutation, outcome) }
                return (nil, false)
            } catch let next as LMDBError {
                error = next
            }
        }
    }

    private mutating func applyAgain() throws -> [(mutation: Mutation, outcome: Outcome)] {
        var outcomes: [(Mutation, Outcome)] = []
        for place in uncommitted.indices { uncommitted[place] = try opened(uncommitted[place]) }
        var open = try stateMachine.environment.beginWrite()
        deferred = DeferredDebts()
        for entry in uncommitted {
            let outcome = try stateMachine.apply(entry, in: &open, deferring: deferred)
            if case .mutation(let mutation) = entry.content, let outcome { outcomes.append((mutation, outcome)) }
        }
        try stateMachine.store(deferred, in: &open)
        transaction = consume open
        return outcomes
    }

    private mutating func waitForSpace() throws {
        if owner.setStalled(true) { logger.warning("the disk is full: the state waits for space, new writes are refused") }
        let works = waiting + owner.take(waiting: Self.retryMilliseconds).elements
        // An image waits for its turn, and what is behind it too.
        let end = works.firstIndex { if case .install = $0 { true } else { false } } ?? works.endIndex
        try keepUnanswered(works[..<end])
        waiting = works[end...]
        isAbandoned = owner.isAskedToStop
    }

    /// Commits at once, so that nobody hears of space that is not there.
    private mutating func commitAfterStall() throws(LMDBError) {
        guard let open = transaction.take() else { preconditionFailure("a transaction was opened a line above") }
        try open.commit()
        for entry in uncommitted where entry.index > owner.appliedIndex {
            guard case .mutation(let mutation) = entry.content else { continue }
            owner.rightsChanged(at: entry.index, by: mutation.command.value.effects(in: schema), at: mutation.level)
        }
        if let last = uncommitted.last { owner.didApply(last.index) }
        didCommit()
        if owner.setStalled(false) { logger.notice("the disk has room again: the state is written") }
    }
}
