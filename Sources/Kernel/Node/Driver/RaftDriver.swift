internal import Crypto
internal import Logging
internal import NIOCore
internal import Raft
internal import Requests
internal import State
internal import WriteAheadLog

internal import enum WriteAheadLog.LogEvent

/// Gives a core its inputs, one at a time, and carries out its effects: the only place where the core meets time, disk and network.
///
/// Everything here happens on one event loop, and between an input and its effects there is no wait. What may block is done by others, which
/// come back with an input: the log thread, the apply thread, the thread of the snapshots.
final class RaftDriver {
    let id: NodeID
    let eventLoop: any EventLoop
    let logger: Logger
    private(set) var core: RaftCore
    private var effects = Effects()
    private var rng = SecureRandom.Generator()
    private let log: LogThread<PosixLogDirectory>
    let applier: Applier
    let book: ProposalTracker
    let intake: RequestInbox
    let board: NodeBoard
    private let snapshots: SnapshotDepot
    var peers: (any PeerSender)?
    /// Told when the core stops for good.
    var onHalt: (HaltReason) -> Void = { _ in }
    /// Told when this node's role, term or leader has changed.
    var onStanding: () -> Void = {}
    /// Asks for a verification, which repairs the log. Returns whether the state may replace entries.
    var onLogDamage: () -> Bool = { false }

    /// Messages that promise a write, in the order of the writes.
    private var heldMessages: [OutgoingMessage] = []
    private var heldInstall: (meta: SnapshotMeta, after: WriteSequence)?
    /// Committed and not handed to the apply thread.
    private var applyQueue: [ClosedRange<LogIndex>] = []
    private var isFetchingForApply = false
    private var handedToApplier = LogIndex.zero
    private var stateDurable = LogIndex.zero
    /// The last entry whose commit time is recorded.
    private var datedIndex = LogIndex.zero
    private(set) var appliedIndex = LogIndex.zero

    private var timer: Scheduled<Void>?
    private var timerAt = Instant.zero
    private var sweep: RepeatedTask?
    private var isSweepScheduled = false

    var reads = PendingReads<RequestInbox.ReadCompletion>()
    var attempts = OpenAttempts()
    let requestTimeout: Interval
    let stallThreshold: Interval
    /// See ``checkForStall()``.
    var lastRanAt = BootClock.now
    var commands: [Ticket: EventLoopPromise<CommandResult.Outcome>] = [:]
    private var lastTicket: UInt64 = 0
    private(set) var isStopped = false

    /// How much is handed to the apply thread ahead of what it has done, in entries.
    private static let applyAheadMax: UInt64 = 8_192
    /// How much is read from the log's memory at once for the apply thread, in bytes.
    private static let applyBatchByteCount = 1 << 20
    /// How often waiting requests are looked through, in milliseconds.
    private static let sweepMilliseconds: Int64 = 50
    /// The same while no request waits. It is well below the threshold of ``checkForStall()``.
    private static let idleSweepMilliseconds: Int64 = 500

    init(
        core: RaftCore, log: LogThread<PosixLogDirectory>, applier: Applier, book: ProposalTracker, intake: RequestInbox, board: NodeBoard,
        snapshots: SnapshotDepot, eventLoop: any EventLoop, settings: NodeSettings, logger: Logger
    ) {
        requestTimeout = .milliseconds(settings.requestMilliseconds)
        stallThreshold = settings.stallThreshold
        id = core.id
        self.core = core
        self.log = log
        self.applier = applier
        self.book = book
        self.intake = intake
        self.board = board
        self.snapshots = snapshots
        self.eventLoop = eventLoop
        self.logger = logger
        appliedIndex = core.applied
        handedToApplier = core.applied
        stateDurable = core.applied
        datedIndex = core.applied
    }

    func start() {
        board.update(from: core)
        board.applied(appliedIndex, commit: core.commit)
        step(.tick)
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        sweep = eventLoop.scheduleRepeatedTask(
            initialDelay: .milliseconds(Self.idleSweepMilliseconds), delay: .milliseconds(Self.idleSweepMilliseconds)
        ) { _ in bound.value.retryAndExpireRequests() }
    }

    /// Sweeps at the short interval until no request waits.
    func scheduleSweep() {
        guard !isSweepScheduled else { return }
        isSweepScheduled = true
        eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(Self.sweepMilliseconds)) { [self] in
            isSweepScheduled = false
            guard !isStopped else { return }
            retryAndExpireRequests()
            if book.count > 0 || reads.count > 0 { scheduleSweep() }
        }
    }

    /// No input is taken from now on; what waits is told so.
    func stop() {
        guard !isStopped else { return }
        isStopped = true
        timer?.cancel()
        sweep?.cancel()
        for read in reads.takeAll() { read.client(.failure(.stopping)) }
        board.barrierProbe.end(passedAt: nil)
        for promise in commands.values { promise.succeed(.unknown) }
        commands = [:]
        book.failAll(.stopping, inFlight: attempts.inFlight)
    }

    func nextTicket() -> Ticket {
        lastTicket += 1
        return Ticket(lastTicket)
    }

    // MARK: Steps

    func step(_ input: Input) {
        guard !isStopped else { return }
        core.step(input, now: checkForStall(), log: log.tail, rng: &rng, into: &effects)
        perform()
        proposeQueued()
        planTimer()
    }

    private func perform() {
        // Before others hear anything: a new member may answer what is not applied here.
        board.isReadableNow = core.isReadable
        // Commits are dated before any message is sent, so that the time precedes every acknowledgement. A follower can
        // acknowledge a write before this node's disk has it, and so before `effects.apply` names it.
        if core.commit > datedIndex {
            let isOwnCommit = core.role == .leader && core.term(at: datedIndex.next) == core.term
            board.commitTimes.recordCommit(datedIndex.next.raw...core.commit.raw, isExact: isOwnCommit)
            datedIndex = core.commit
        }
        if let write = effects.write, !log.submit(write) {
            // The thread refuses only once its log is dead, which it has reported.
            logger.debug("a write comes after the end of the log thread")
        }
        for outgoing in effects.messages {
            if outgoing.after == nil { peers?.send(outgoing.message) } else { heldMessages.append(outgoing) }
        }
        if let range = effects.apply {
            applyQueue.append(range)
            feedApplier()
        }
        for result in effects.proposals { handleResult(result) }
        for result in effects.reads { handleResult(result) }
        for result in effects.commands { commands.removeValue(forKey: result.ticket)?.succeed(result.outcome) }
        for action in effects.snapshots { perform(action) }
        if let index = effects.compactBefore { log.compact(before: index) }
        if let index = effects.prefetch { log.prefetch(from: index) }
        if effects.standing != nil || effects.committedMembership != nil { board.update(from: core) }
        if let standing = effects.standing { standingChanged(standing) }
        if let reason = effects.halt {
            onHalt(reason)
            // The core answers nothing any more.
            stop()
        }
    }

    private func standingChanged(_ standing: Standing) {
        logger.info(
            "leader or role changed",
            metadata: ["role": "\(standing.role)", "term": "\(standing.term)", "leader": "\(standing.leader.map(\.description) ?? "none")"])
        onStanding()
        guard standing.leader != nil else { return }
        // Not within a step.
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        eventLoop.execute {
            bound.value.retryRefusedRequests()
            bound.value.probeBarrier()
        }
    }

    private func planTimer() {
        guard !isStopped, let deadline = core.nextDeadline else { return }
        let now = BootClock.now
        // The loop may have taken a timer whose time has come out of its queue already, and then runs it although it is cancelled (SwiftNIO,
        // `SelectableEventLoop`). Such a timer is left alone: it plans the next one. Another beside it would go on for ever.
        if timer != nil, timerAt <= max(deadline, now) { return }
        timer?.cancel()
        timerAt = max(deadline, now)
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        timer = eventLoop.scheduleTask(in: .nanoseconds(Int64(deadline.elapsed(since: now).nanoseconds))) {
            bound.value.timer = nil
            bound.value.step(.tick)
        }
    }

    // MARK: The log thread's news

    func logSays(_ event: LogEvent) {
        switch event {
        case .durable(let sequence):
            step(.logDurable(sequence))
            releaseMessages(through: sequence)
            if let install = heldInstall, install.after <= sequence {
                heldInstall = nil
                beginInstall(install.meta)
            }
        case .fetched:
            isFetchingForApply = false
            feedApplier()
            step(.logFetched)
        case .unreadable(let index):
            // If the state has the entry, a follower that needs it gets a snapshot instead.
            logger.error("an entry of the log is unreadable", metadata: ["index": "\(index)"])
            if onLogDamage() { step(.cutLog(through: index)) }
            guard core.firstIndex > index else { return logSays(.failed(.unreadable(index: index.raw))) }
            logSays(.fetched)
        case .failed(let fault):
            logger.critical("the log failed: the node stops", metadata: ["error": "\(fault)"])
            step(.logFailed(.zero, fault == .noSpace ? .noSpace : .io(errno: 0)))
        }
    }

    private func releaseMessages(through sequence: WriteSequence) {
        let count = heldMessages.firstIndex { ($0.after ?? .zero) > sequence } ?? heldMessages.count
        guard count > 0 else { return }
        for outgoing in heldMessages[..<count] { peers?.send(outgoing.message) }
        heldMessages.removeFirst(count)
    }

    // MARK: The apply thread

    /// Hands committed entries on, not too far ahead of what is applied.
    private func feedApplier() {
        while let range = applyQueue.first, !isFetchingForApply, handedToApplier.distance(from: appliedIndex) < Self.applyAheadMax {
            guard let entries = log.tail.entries(from: range.lowerBound, through: range.upperBound, byteCountMax: Self.applyBatchByteCount),
                let last = entries.last
            else {
                isFetchingForApply = true
                return log.prefetch(from: range.lowerBound)
            }
            applier.enqueue(entries.map(Applier.Entry.init))
            handedToApplier = last.index
            if last.index < range.upperBound { applyQueue[0] = last.index.next...range.upperBound } else { applyQueue.removeFirst() }
        }
    }

    /// The apply thread got on: see ``Applier/appliedIndex``.
    func applierAdvanced() {
        applier.acknowledgeProgress()
        let applied = LogIndex(applier.appliedIndex)
        let durable = LogIndex(applier.removableIndex)
        if applied > appliedIndex {
            appliedIndex = applied
            attempts.recordApplied(applied)
            feedApplier()
            step(.applied(applied))
            completeReads()
        }
        if durable > stateDurable {
            stateDurable = durable
            step(.stateDurable(durable))
        }
        board.applied(appliedIndex, commit: core.commit)
    }

    // MARK: Reads

    func completeReads() {
        let ready = reads.takeServable(through: LogIndex(applier.appliedIndex))
        guard !ready.isEmpty else { return }
        board.currentAsOf = reads.currentAsOf
        for read in ready { read.client(.success(())) }
    }

    // MARK: Snapshots

    private func perform(_ action: SnapshotAction) {
        if case .install(let meta, let after) = action {
            // What is queued lies before the snapshot, and its entries leave the log.
            applyQueue.removeAll()
            heldInstall = (meta, after)
        } else {
            snapshots.perform(action)
        }
    }

    private func beginInstall(_ meta: SnapshotMeta) {
        logger.notice("installing a snapshot", metadata: ["last": "\(meta.last)", "bytes": "\(meta.byteCount)"])
        applier.install(snapshots.stagedPath(of: meta.image)) { [eventLoop, bound = NIOLoopBound(self, eventLoop: eventLoop)] _ in
            eventLoop.execute { bound.value.installed(meta.image) }
        }
    }

    /// The state is the snapshot's, durably.
    func installed(_ image: SnapshotImage) {
        appliedIndex = image.last.index
        handedToApplier = image.last.index
        stateDurable = image.last.index
        attempts.recordApplied(image.last.index)
        step(.snapshotInstalled(image))
        snapshots.perform(.discard(image))
        completeReads()
        board.applied(appliedIndex, commit: core.commit)
    }
}
