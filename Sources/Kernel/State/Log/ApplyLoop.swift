internal import LMDB
internal import Logging
internal import Requests

/// The main loop of the apply thread. No other thread accesses its state.
struct ApplyLoop: ~Copyable {
    /// Entries applied between two progress notifications within one batch. Each notification wakes a thread.
    private static let entriesPerNotification = 32
    /// The delay before retrying a commit that failed on a full disk, in milliseconds.
    private static let retryMilliseconds = 100
    /// Busy nodes commit at different entries, so they also compare checksums at the first mutation in each period of
    /// this length, measured by the mutations' timestamps.
    private static let comparisonMilliseconds: Int64 = 4_000

    private let stateMachine: any ReplicatedStateMachine
    private let schema: Schema
    private let logger: Logger
    private unowned let applier: Applier

    private var transaction: WriteTransaction?
    /// Pending audit records that belong to the open transaction but are not written to it yet.
    private var deferredAuditRecords = DeferredPendingRecords()
    private var lastCommittedIndex: UInt64
    /// Entries applied since the last progress notification.
    private var entriesSinceNotification = 0
    /// Taken from the queue, not applied yet.
    private var backlog: ArraySlice<Applier.Work> = []
    /// Entries applied since the last commit, to be reapplied if the commit fails. They stay sealed until then, so that
    /// they share memory with the log.
    private var uncommittedEntries: [Applier.Entry] = []
    private var uncommittedByteCount = 0
    /// The size limits of the open transaction.
    private var limits = CommitLimits()
    /// When the first uncommitted entry was applied.
    private var uncommittedSince = ContinuousClock.now
    /// Whether an uncommitted entry is committed as soon as entries pause.
    private var needsIdleCommit = false
    /// Whether the next commit must be synced: other nodes wait for it to be durable, and no later commit may come to
    /// flush it.
    private var needsSync = false
    /// The completion handler of the entry that is being applied.
    private var completion: (@Sendable (Result<Outcome, ProposalFailure>) -> Void)?
    /// Set if the node stops while the disk is full. The remaining entries stay in the log until the next start.
    private var isAbandoned = false
    private var lastComparisonPeriod: Int64 = 0

    init(stateMachine: any ReplicatedStateMachine, lastCommittedIndex: UInt64, logger: Logger, applier: Applier) {
        self.stateMachine = stateMachine
        schema = stateMachine.schema
        self.lastCommittedIndex = lastCommittedIndex
        self.logger = logger
        self.applier = applier
    }

    mutating func run() throws {
        applier.notifyChecksum(stateMachine.environment.contentChecksum, at: lastCommittedIndex)
        while !isAbandoned {
            let (workItems, isClosed) = applier.takeWork(waiting: uncommittedEntries.isEmpty ? nil : idleTimeout)
            backlog = workItems[...]
            while !isAbandoned, let work = backlog.popFirst() {
                switch work {
                case .entry(let entry): try apply(entry)
                case .install(let snapshot): try install(snapshot)
                }
                applier.recordProgress()
                entriesSinceNotification += 1
                if backlog.isEmpty || entriesSinceNotification >= Self.entriesPerNotification {
                    entriesSinceNotification = 0
                    applier.notifyProgress()
                }
                if isTransactionFull { try commit() }
            }
            if workItems.isEmpty || applier.isCommitRequested || .now >= commitDeadline { try commit() }
            if isClosed && workItems.isEmpty { return }
        }
        // If the remaining work includes a snapshot, it is installed at the next start.
        try deferUntilSpace(backlog + applier.takeWork(waiting: 0).elements)
    }

    /// Whether the open transaction has only deferred commands.
    private var isCommitDeferred: Bool { applier.isEverythingVisible }

    /// When the open transaction is committed although nobody has asked for it.
    private var commitDeadline: ContinuousClock.Instant {
        uncommittedSince + (isCommitDeferred ? CommitLimits.deferredAgeMax : CommitLimits.ageMax)
    }

    /// How long to wait for more entries before a commit, in milliseconds.
    private var idleTimeout: Int {
        if needsIdleCommit || !applier.mayDeferCommits {
            return CommitLimits.idleMilliseconds(entryCount: uncommittedEntries.count)
        }
        return max(0, Int((commitDeadline - .now) / .milliseconds(1)))
    }

    private var isTransactionFull: Bool {
        limits.isFull(entryCount: uncommittedEntries.count, entryByteCount: uncommittedByteCount) {
            switch transaction {
            case .some(let txn): stateMachine.environment.rewrittenByteCount(in: txn)
            case .none: 0
            }
        }
    }

    private mutating func apply(_ sealedEntry: Applier.Entry) throws {
        // Skips an entry that is covered by a snapshot installed in the meantime.
        guard sealedEntry.index > applier.appliedIndex else { return }
        let entry = try decrypted(sealedEntry)
        let effects = trackUncommitted(sealedEntry, decryptedEntry: entry)
        completion = entry.completion
        if effects.commit == .concurrentWithReads {
            // Reads of single resources continue meanwhile. Readers that must see everything wait for the next commit,
            // which follows this command.
            applier.didApply(entry.index)
            applier.notifyProgress()
        }
        var outcome: Outcome?
        var isUncommitted = true
        do {
            var txn = if let txn = transaction.take() { txn } else { try stateMachine.environment.beginWrite() }
            outcome = try stateMachine.apply(entry, in: &txn, deferring: deferredAuditRecords)
            if entry.index % Applier.hashInterval == 0 {
                applier.notifyHash(try stateMachine.stateHash(in: txn), at: entry.index)
            }
            // Quiet nodes commit at different entries too, so they also compare checksums at each entry of a
            // transaction that has only deferred commands.
            if beginsComparisonPeriod(entry) || effects.commit == .deferred && isCommitDeferred {
                try stateMachine.store(deferredAuditRecords, in: &txn)
                applier.notifyChecksum(
                    stateMachine.environment.contentChecksum(in: txn), at: entry.index, isPeriodic: true)
            }
            transaction = consume txn
        } catch let error as LMDBError {
            // Keeps the decrypted entry: its keys may be destroyed before it is reapplied, and it must still get its
            // own outcome.
            uncommittedEntries[uncommittedEntries.count - 1].content = entry.content
            (outcome, isUncommitted) = try recover(from: error)
        }
        guard isUncommitted else { return }
        if case .mutation(let mutation) = entry.content, let outcome {
            applier.didApply(entry.index, (mutation, effects))
            if effects.commit == .beforeResponse { try commit() }
            completeCurrentEntry(.success(outcome))
            applier.notifyApplied(mutation, outcome)
        } else {
            applier.didApply(entry.index)
        }
    }

    private mutating func beginsComparisonPeriod(_ entry: Applier.Entry) -> Bool {
        guard case .mutation(let mutation) = entry.content else { return false }
        let period = mutation.at.millisecondsSince1970 / Self.comparisonMilliseconds
        return exchange(&lastComparisonPeriod, with: max(period, lastComparisonPeriod)) < period
    }

    private mutating func install(_ snapshot: Applier.SnapshotToInstall) throws {
        try commit()
        guard !isAbandoned else { return }
        applier.setInstalling(true)
        let summary = try stateMachine.installFromPeer(snapshot: snapshot.path, willShow: applier.willCommitSnapshot)
        applier.setInstalling(false)
        lastCommittedIndex = summary.head.header.position.appliedIndex
        applier.setRemovableIndex(lastCommittedIndex)
        applier.notifyChecksum(stateMachine.environment.contentChecksum, at: lastCommittedIndex)
        applier.didApply(lastCommittedIndex)
        applier.didCommit()
        snapshot.completion(summary)
    }

    private mutating func commit() throws {
        while !uncommittedEntries.isEmpty, !isAbandoned {
            do {
                guard var txn = transaction.take() else {
                    preconditionFailure("what is not committed was applied in an open transaction")
                }
                try stateMachine.store(deferredAuditRecords, in: &txn)
                try txn.commit()
                didCommit()
            } catch let error as LMDBError {
                _ = try recover(from: error)
            }
        }
    }

    private mutating func didCommit() {
        applier.setRemovableIndex(lastCommittedIndex)
        if let last = uncommittedEntries.last { lastCommittedIndex = last.index }
        applier.notifyChecksum(stateMachine.environment.contentChecksum, at: lastCommittedIndex)
        // A sync error is ignored here, since the next write then fails too.
        if needsSync, (try? stateMachine.environment.synchronize()) != nil {
            applier.setRemovableIndex(lastCommittedIndex)
        }
        needsSync = false
        needsIdleCommit = false
        uncommittedEntries.removeAll(keepingCapacity: true)
        uncommittedByteCount = 0
        limits = CommitLimits()
        applier.didCommit()
        applier.notifyProgress()
    }

    private mutating func completeCurrentEntry(_ result: Result<Outcome, ProposalFailure>) {
        completion?(result)
        completion = nil
    }

    private func decrypted(_ sealedEntry: Applier.Entry) throws -> Applier.Entry {
        guard case .sealed(let bytes) = sealedEntry.content else { return sealedEntry }
        var entry = sealedEntry
        do { entry.content = .mutation(try stateMachine.openMutation(bytes)) } catch is RetiredEntry {
            entry.content = .noop
        }
        return entry
    }

    /// Adds the entry to the uncommitted ones.
    ///
    /// - Returns: The effects of the entry's command.
    @discardableResult
    private mutating func trackUncommitted(_ entry: Applier.Entry, decryptedEntry: Applier.Entry) -> CommandEffects {
        var retainedEntry = entry
        retainedEntry.completion = nil
        if uncommittedEntries.isEmpty { uncommittedSince = .now }
        uncommittedEntries.append(retainedEntry)
        uncommittedByteCount += entry.byteCount
        let effects: CommandEffects =
            if case .mutation(let mutation) = decryptedEntry.content {
                mutation.command.value.effects(in: schema)
            } else {
                .none
            }
        if effects.commit == .withSync { needsSync = true }
        if effects.commit.isCommittedWhenIdle { needsIdleCommit = true }
        return effects
    }

    /// Keeps entries to apply once the disk has space. Their callers, and the current entry's, get `outcomeUnknown`
    /// instead of waiting.
    private mutating func deferUntilSpace(_ workItems: ArraySlice<Applier.Work>) throws {
        completeCurrentEntry(.failure(.outcomeUnknown))
        for case .entry(let entry) in workItems where entry.index > applier.appliedIndex {
            trackUncommitted(entry, decryptedEntry: try decrypted(entry))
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
    private mutating func recover(from initialError: LMDBError) throws -> (outcome: Outcome?, isUncommitted: Bool) {
        var error = initialError
        var hasStalled = false
        while true {
            switch error.code {
            case .mapFull:
                let statistics = try stateMachine.environment.statistics()
                try stateMachine.environment.growMap(after: statistics.mapSizeBytes)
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
                for (mutation, outcome) in outcomes { applier.notifyApplied(mutation, outcome) }
                return (nil, false)
            } catch let nextError as LMDBError {
                error = nextError
            }
        }
    }

    private mutating func reapplyUncommitted() throws -> [(mutation: Mutation, outcome: Outcome)] {
        var outcomes: [(Mutation, Outcome)] = []
        for position in uncommittedEntries.indices {
            uncommittedEntries[position] = try decrypted(uncommittedEntries[position])
        }
        var txn = try stateMachine.environment.beginWrite()
        deferredAuditRecords = DeferredPendingRecords()
        for entry in uncommittedEntries {
            let outcome = try stateMachine.apply(entry, in: &txn, deferring: deferredAuditRecords)
            if case .mutation(let mutation) = entry.content, let outcome { outcomes.append((mutation, outcome)) }
        }
        try stateMachine.store(deferredAuditRecords, in: &txn)
        transaction = consume txn
        return outcomes
    }

    private mutating func waitForSpace() throws {
        if applier.setStalled(true) {
            logger.warning("the disk is full: the state waits for space, new writes are refused")
        }
        let workItems = backlog + applier.takeWork(waiting: Self.retryMilliseconds).elements
        // A snapshot, and all work after it, stays in the backlog.
        let end = workItems.firstIndex { if case .install = $0 { true } else { false } } ?? workItems.endIndex
        try deferUntilSpace(workItems[..<end])
        backlog = workItems[end...]
        isAbandoned = applier.isStopRequested
    }

    /// Commits immediately, so that the stall ends only once the disk has really accepted the data.
    private mutating func commitAfterStall() throws(LMDBError) {
        guard let txn = transaction.take() else { preconditionFailure("a transaction was opened a line above") }
        try txn.commit()
        for entry in uncommittedEntries where entry.index > applier.appliedIndex {
            guard case .mutation(let mutation) = entry.content else { continue }
            applier.invalidatePermissions(
                at: entry.index, by: mutation.command.value.effects(in: schema), at: mutation.level)
        }
        if let last = uncommittedEntries.last { applier.didApply(last.index) }
        didCommit()
        if applier.setStalled(false) { logger.notice("the disk has room again: the state is written") }
    }
}
