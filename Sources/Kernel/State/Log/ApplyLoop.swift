internal import LMDB
internal import Logging
internal import Requests

/// The main loop of the apply thread. No other thread accesses its state.
struct ApplyLoop: ~Copyable {
    /// Limits on a transaction's size, in entries and in bytes of entries. Entries in one transaction share the pages
    /// that they change, but nothing is answered during the commit.
    private static let entriesPerCommitMax = 2_048
    private static let bytesPerCommitMax = 8 << 20
    /// The maximum age of a transaction. Findings and metrics do not request a commit, so they lag by up to this much.
    private static let transactionAgeMax = Duration.seconds(1)
    /// Entries applied between two progress notifications, unless someone waits for the end of the batch. Each
    /// notification wakes a thread.
    private static let entriesPerNotification = 32
    /// How long an idle thread waits for more entries before it commits, in milliseconds. Each uncommitted entry adds
    /// one millisecond, since a pause in a stream of writes is more likely a slow sync than the stream's end.
    private static let idleMilliseconds = (min: 20, max: 200)
    /// The delay before retrying a commit that failed on a full disk, in milliseconds.
    private static let retryMilliseconds = 100
    /// Busy nodes commit at different entries, so they also compare checksums at the first mutation in each period of
    /// this length, measured by the mutations' timestamps.
    private static let comparisonMilliseconds: Int64 = 4_000

    private let stateMachine: any ReplicatedStateMachine
    private let schema: Schema
    private let logger: Logger
    private unowned let owner: Applier

    private var transaction: WriteTransaction?
    /// Pending audit records that belong to the open transaction but are not written to it yet.
    private var deferred = DeferredPendingRecords()
    private var lastCommitted: UInt64
    /// Entries applied since the last progress notification.
    private var entriesSinceNotification = 0
    /// Taken from the queue, not applied yet.
    private var backlog: ArraySlice<Applier.Work> = []
    /// Entries applied since the last commit, to be reapplied if the commit fails. They stay sealed until then, so that
    /// they share memory with the log.
    private var uncommitted: [Applier.Entry] = []
    private var uncommittedByteCount = 0
    /// When the first uncommitted entry was applied.
    private var uncommittedSince = ContinuousClock.now
    /// Whether the next commit must be synced: other nodes wait for it to be durable, and no later commit may come to
    /// flush it.
    private var needsSync = false
    /// The completion handler of the entry that is being applied.
    private var completion: (@Sendable (Result<Outcome, ProposalFailure>) -> Void)?
    /// Set if the node stops while the disk is full. The remaining entries stay in the log until the next start.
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
        owner.notifyChecksum(stateMachine.environment.contentChecksum, at: lastCommitted)
        while !isAbandoned {
            let idleTimeout = min(Self.idleMilliseconds.min + uncommitted.count, Self.idleMilliseconds.max)
            let (works, isClosed) = owner.take(waiting: uncommitted.isEmpty ? nil : idleTimeout)
            backlog = works[...]
            while !isAbandoned, let work = backlog.popFirst() {
                switch work {
                case .entry(let entry): try apply(entry)
                case .install(let image): try install(image)
                }
                owner.recordProgress()
                entriesSinceNotification += 1
                if backlog.isEmpty && owner.isAwaited || entriesSinceNotification >= Self.entriesPerNotification {
                    entriesSinceNotification = 0
                    owner.notifyAdvanced()
                }
                if uncommitted.count >= Self.entriesPerCommitMax || uncommittedByteCount >= Self.bytesPerCommitMax {
                    try commit()
                }
            }
            if works.isEmpty || owner.isCommitWanted || .now - uncommittedSince >= Self.transactionAgeMax {
                try commit()
            }
            if isClosed && works.isEmpty { return }
        }
        // If the remaining work includes an image, it is installed at the next start.
        try deferUntilSpace(backlog + owner.take(waiting: 0).elements)
    }

    private mutating func apply(_ sealed: Applier.Entry) throws {
        // Skips an entry that is covered by an image installed in the meantime.
        guard sealed.index > owner.appliedIndex else { return }
        let entry = try decrypted(sealed)
        let effects = trackUncommitted(sealed, opened: entry)
        completion = entry.completion
        if effects.commit == .concurrentWithReads {
            // Reads of single resources continue meanwhile. Readers that must see everything wait for the next commit,
            // which follows this command.
            owner.didApply(entry.index)
            owner.notifyAdvanced()
        }
        var outcome: Outcome?
        var isUncommitted = true
        do {
            var open = if let open = transaction.take() { open } else { try stateMachine.environment.beginWrite() }
            outcome = try stateMachine.apply(entry, in: &open, deferring: deferred)
            if entry.index % Applier.hashInterval == 0 {
                owner.notifyHash(try stateMachine.stateHash(in: open), at: entry.index)
            }
            if beginsComparisonPeriod(entry) {
                try stateMachine.store(deferred, in: &open)
                owner.notifyChecksum(
                    stateMachine.environment.contentChecksum(in: open), at: entry.index, isPeriodic: true)
            }
            transaction = consume open
        } catch let error as LMDBError {
            // Keeps the decrypted entry: its keys may be destroyed before it is reapplied, and it must still get its
            // own outcome.
            uncommitted[uncommitted.count - 1].content = entry.content
            (outcome, isUncommitted) = try recover(from: error)
        }
        guard isUncommitted else { return }
        if case .mutation(let mutation) = entry.content, let outcome {
            owner.didApply(entry.index, (mutation, effects))
            if effects.commit == .beforeAnswer { try commit() }
            answer(.success(outcome))
            owner.notifyApplied(mutation, outcome)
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
        owner.notifyChecksum(stateMachine.environment.contentChecksum, at: lastCommitted)
        owner.didApply(lastCommitted)
        owner.didCommit()
        image.completion(summary)
    }

    private mutating func commit() throws {
        while !uncommitted.isEmpty, !isAbandoned {
            do {
                guard var open = transaction.take() else {
                    preconditionFailure("what is not committed was applied in an open transaction")
                }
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
        owner.notifyChecksum(stateMachine.environment.contentChecksum, at: lastCommitted)
        // A sync error is ignored here, since the next write then fails too.
        if needsSync, (try? stateMachine.environment.synchronize()) != nil { owner.setRemovableIndex(lastCommitted) }
        needsSync = false
        uncommitted.removeAll(keepingCapacity: true)
        uncommittedByteCount = 0
        owner.didCommit()
        owner.notifyAdvanced()
    }

    private mutating func answer(_ result: Result<Outcome, ProposalFailure>) {
        completion?(result)
        completion = nil
    }

    private func decrypted(_ sealed: Applier.Entry) throws -> Applier.Entry {
        guard case .sealed(let bytes) = sealed.content else { return sealed }
        var entry = sealed
        do { entry.content = .mutation(try stateMachine.openMutation(bytes)) } catch is RetiredEntry {
            entry.content = .noop
        }
        return entry
    }

    /// Adds the entry to the uncommitted ones.
    ///
    /// - Returns: The effects of the entry's command.
    @discardableResult
    private mutating func trackUncommitted(_ entry: Applier.Entry, opened: Applier.Entry) -> CommandEffects {
        var durable = entry
        durable.completion = nil
        if uncommitted.isEmpty { uncommittedSince = .now }
        uncommitted.append(durable)
        uncommittedByteCount += entry.byteCount
        guard case .mutation(let mutation) = opened.content else { return .none }
        let effects = mutation.command.value.effects(in: schema)
        if effects.commit == .withSync { needsSync = true }
        return effects
    }

    /// Keeps entries to apply once the disk has space. Their callers, and the current entry's, get `outcomeUnknown`
    /// instead of waiting.
    private mutating func deferUntilSpace(_ works: ArraySlice<Applier.Work>) throws {
        answer(.failure(.outcomeUnknown))
        for case .entry(let entry) in works where entry.index > owner.appliedIndex {
            trackUncommitted(entry, opened: try decrypted(entry))
            entry.completion?(.failure(.outcomeUnknown))
        }
    }

    // MARK: Recovery

    /// Reapplies everything since the last commit in a new transaction, once there is space.
    ///
    /// Since `apply` is deterministic, the outcomes equal those that were already returned.
    ///
    /// - Returns: The outcome of the last entry, if it has one, and whether that entry is still uncommitted. After a
    ///   stall on a full disk, `isUncommitted` is false: everything is then committed, or abandoned because the node is
    ///   stopping.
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
                let outcomes = try reapplyUncommitted()
                guard hasStalled else { return (outcomes.last?.outcome, true) }
                try commitAfterStall()
                for (mutation, outcome) in outcomes { owner.notifyApplied(mutation, outcome) }
                return (nil, false)
            } catch let next as LMDBError {
                error = next
            }
        }
    }

    private mutating func reapplyUncommitted() throws -> [(mutation: Mutation, outcome: Outcome)] {
        var outcomes: [(Mutation, Outcome)] = []
        for position in uncommitted.indices { uncommitted[position] = try decrypted(uncommitted[position]) }
        var open = try stateMachine.environment.beginWrite()
        deferred = DeferredPendingRecords()
        for entry in uncommitted {
            let outcome = try stateMachine.apply(entry, in: &open, deferring: deferred)
            if case .mutation(let mutation) = entry.content, let outcome { outcomes.append((mutation, outcome)) }
        }
        try stateMachine.store(deferred, in: &open)
        transaction = consume open
        return outcomes
    }

    private mutating func waitForSpace() throws {
        if owner.setStalled(true) {
            logger.warning("the disk is full: the state waits for space, new writes are refused")
        }
        let works = backlog + owner.take(waiting: Self.retryMilliseconds).elements
        // An image, and all work after it, stays in the backlog.
        let end = works.firstIndex { if case .install = $0 { true } else { false } } ?? works.endIndex
        try deferUntilSpace(works[..<end])
        backlog = works[end...]
        isAbandoned = owner.isStopRequested
    }

    /// Commits immediately, so that the stall ends only once the disk has really accepted the data.
    private mutating func commitAfterStall() throws(LMDBError) {
        guard let open = transaction.take() else { preconditionFailure("a transaction was opened a line above") }
        try open.commit()
        for entry in uncommitted where entry.index > owner.appliedIndex {
            guard case .mutation(let mutation) = entry.content else { continue }
            owner.invalidatePermissions(
                at: entry.index, by: mutation.command.value.effects(in: schema), at: mutation.level)
        }
        if let last = uncommitted.last { owner.didApply(last.index) }
        didCommit()
        if owner.setStalled(false) { logger.notice("the disk has room again: the state is written") }
    }
}
