internal import AuditRecords
internal import AuditTrail
internal import Keyring
package import Logging
package import NIOCore
package import Raft
package import Requests
package import State
internal import Synchronization
package import Telemetry
internal import WriteAheadLog

/// One member of a cluster: the consensus core with its log, its state machine and its links, behind the protocol that the API asks.
///
/// A cluster of one is one member that needs no peers. Safe from any thread, but where it says otherwise.
package final class Node: ReplicatedLog {
    package let id: NodeID
    /// Readers ask it when they see what was acknowledged.
    package let applier: Applier
    /// What the node is at the moment.
    package let board: NodeBoard
    package let clock: ClusterClock
    package let eventLoop: any EventLoop
    /// See ``IdentityClaims/Reach/found``.
    package let foundIndex: UInt64
    /// Whether this start has repaired a damaged log.
    package let wasLogRewritten: Bool

    let settings: NodeSettings
    private let store: StateStore
    private let keyring: Keyring
    private let space: DiskSpace
    private let book: ProposalTracker
    private let intake: RequestInbox
    let log: LogThread<PosixLogDirectory>
    private let snapshots: SnapshotDepot
    private let driver: NIOLoopBound<RaftDriver>
    private let leaderTasks: NIOLoopBound<LeaderTasks>
    private let clusterDiskLow = Atomic<Bool>(false)
    /// What revocations have used since the disks last had room, and whether the log has said that it is used up.
    private let reserve = Mutex((allowance: ReserveAllowance(), hasWarned: false))
    private let logger: Logger
    private let hashes: StateHashes
    /// Whether a read is on its way for nobody but ``stalenessMilliseconds``.
    private let isLooking = Atomic<Bool>(false)
    /// How long ago the last look at the cluster may be before stale readers cause another one.
    private static let freshFor = Interval.milliseconds(200)

    /// What others want to know of a node. Called on the node's event loop; must not block.
    package struct Listener: Sendable {
        /// The node stops for good, and the process should end.
        package var halted: @Sendable (HaltReason) -> Void
        /// See `Applier.Listener.handleFailure`. Called on the apply thread.
        var handleApplyFailure: @Sendable (any Error) -> Bool = { _ in false }

        package init(halted: @escaping @Sendable (HaltReason) -> Void) { self.halted = halted }
    }

    /// Opens log and state, and drives the core from then on.
    ///
    /// - Parameters:
    ///   - eventLoop: Where the core lives. It must not be blocked by anything else.
    ///   - peers: Makes the links, on the event loop; what they receive goes to ``receive(_:)``.
    ///   - fatal: Called once, with a sentence, when a disk can no longer be written: the process must end without another acknowledgement.
    /// - Throws: ``NodeProblem``, `LogProblem`, `RecoveryProblem`, ``StoreError``, `LMDBError`: the node does not start, and nothing was changed.
    static func start(
        _ settings: NodeSettings, store: StateStore, eventLoop: any EventLoop, logger: Logger, listener: Listener,
        hashes: StateHashes = StateHashes(), fatal: @escaping @Sendable (String) -> Void, peers: @escaping @Sendable (Node) throws -> (any PeerSender)?
    ) async throws -> Node {
        let opened = try OpenedLog(settings, store: store, logger: logger)
        return try await eventLoop.submit {
            try Node(settings, opened, store: store, eventLoop: eventLoop, logger: logger, listener: listener, hashes: hashes, fatal: fatal, peers: peers)
        }.get()
    }

    /// On the event loop.
    private init(
        _ settings: NodeSettings, _ opened: OpenedLog, store: StateStore, eventLoop: any EventLoop, logger: Logger, listener: Listener,
        hashes: StateHashes, fatal: @escaping @Sendable (String) -> Void, peers: (Node) throws -> (any PeerSender)?
    ) throws {
        self.settings = settings
        id = settings.id
        clock = ClusterClock(of: settings.id)
        foundIndex = opened.state.isDamaged ? .max : opened.state.lastIndex.raw
        wasLogRewritten = opened.wasRewritten
        self.store = store
        keyring = store.keyring
        self.eventLoop = eventLoop
        self.logger = logger
        self.hashes = hashes
        space = DiskSpace(path: settings.logDirectory, reserveByteCount: settings.reserveFreeByteCount)
        let core = try RaftCore(
            id: settings.id, incarnation: settings.incarnation, settings: settings.raft, recovered: opened.state, now: BootClock.now)
        let logCut = try store.rekeying().logCompactionIndex
        let book = ProposalTracker(countMax: settings.proposalsMax, byteCountMax: settings.proposalBytesMax)
        let intake = RequestInbox(readCountMax: settings.readsMax)
        let board = NodeBoard()
        let post = DriverPost(eventLoop: eventLoop)
        // What waits for the disk is bounded by the core: by what a leader leaves uncommitted, and by what it has under way to a follower.
        let log = LogThread(opened.take(), byteCountMax: .max) { event in post.run { $0.logSays(event) } }
        var applied = Applier.Listener(
            onApplied: { book.complete($0, $1) }, advanced: { post.run { $0.applierAdvanced() } }, hashed: { hashes.add($1, at: $0) })
        applied.onChecksum = { hashes.add(checksum: $1, at: $0, isPeriodic: $2) }
        applied.handleFailure = listener.handleApplyFailure
        let applier = Applier(stateMachine: store, appliedIndex: opened.state.applied.raw, logger: logger, listener: applied, fatal: fatal)
        let snapshots = SnapshotDepot(
            directory: settings.snapshotDirectory, store: store, id: settings.id, founding: settings.founding, hashes: hashes, logger: logger
        ) { news in
            post.run { driver in
                switch news {
                case .input(let input): driver.step(input)
                case .message(let message): driver.peers?.send(message)
                }
            }
        }
        let driver = RaftDriver(
            core: core, log: log, applier: applier, book: book, intake: intake, board: board, snapshots: snapshots, eventLoop: eventLoop,
            settings: settings, logger: logger)
        self.book = book
        self.intake = intake
        self.board = board
        self.log = log
        self.applier = applier
        self.snapshots = snapshots
        self.driver = NIOLoopBound(driver, eventLoop: eventLoop)
        leaderTasks = NIOLoopBound(LeaderTasks(), eventLoop: eventLoop)
        post.deliver(to: driver)
        driver.onHalt = listener.halted
        driver.onLogDamage = {
            defer { store.suspectDamage() }
            return store.isTrusted
        }
        driver.onStanding = { [weak self, tasks = leaderTasks.value] in
            if let self { tasks.reconcile(self) }
        }
        driver.peers = try peers(self)
        driver.start()
        // The log drops whole segments only, and has brought back what shares one with later entries.
        cutLog(through: logCut)
    }

    /// A node without links to others: a cluster of one.
    package static func start(
        _ settings: NodeSettings, store: StateStore, eventLoop: any EventLoop, logger: Logger, fatal: @escaping @Sendable (String) -> Void
    ) async throws -> Node {
        try await start(
            settings, store: store, eventLoop: eventLoop, logger: logger, listener: Listener { fatal("the node halts: \($0)") }, fatal: fatal,
            peers: { _ in nil })
    }

    // MARK: The replicated log

    /// For work in the cluster's own name, by the wall clock.
    var handle: StateHandle { StateHandle(store: store, log: self, visibility: applier) { WallClock.now } }

    package func propose(_ mutation: Mutation, completion: @escaping @Sendable (Result<Outcome, ProposalFailure>) -> Void) {
        propose(mutation, onlyIn: nil, completion: completion)
    }

    package func propose(together mutations: [Mutation], completion: @escaping @Sendable (Int, Result<Outcome, ProposalFailure>) -> Void) {
        let anchor = openAnchor()
        let proposals = mutations.indices.compactMap { place in open(mutations[place], onlyIn: nil) { completion(place, $0) } }
        submit(anchor.map { [$0] + proposals } ?? proposals)
    }

    /// An anchor for the ``Receipts`` that have gathered. It goes with other writes: alone it would cost a round through the cluster.
    private func openAnchor() -> TimedProposal? {
        guard let trail = settings.trail, let (requests, former) = trail.receipts.takeBatch() else { return nil }
        let head = trail.head
        let anchor = AnchorTrailCommand(of: id, from: former, to: head, missingRange: nil, clearedKeys: requests.map { PendingAuditRecords.Key(node: id, requestID: $0) })
        let mutation = Mutation(account: .nobody, at: WallClock.now, keyTerm: keyring.currentTerm, command: .anchorTrail(anchor))
        return open(mutation, onlyIn: nil) { trail.receipts.endAnchor(at: (try? $0.get()) == .done ? head : nil) }
    }

    /// - Parameter term: The log takes the mutation from the leader of that term alone.
    func propose(_ mutation: Mutation, onlyIn term: Term?, completion: @escaping @Sendable (Result<Outcome, ProposalFailure>) -> Void) {
        if let proposal = open(mutation, onlyIn: term, completion: completion) { submit([proposal]) }
    }

    /// Seals a mutation, and notes who waits for it. Returns nil if it is refused, and `completion` has heard why, or if it is held back.
    private func open(_ mutation: Mutation, onlyIn term: Term?, completion: @escaping ProposalTracker.Completion) -> TimedProposal? {
        func refuse(_ failure: ProposalFailure) -> TimedProposal? {
            completion(.failure(failure))
            return nil
        }
        guard store.isTrusted else { return refuse(.stateUntrusted) }
        if let refusal = mutation.refusalIfFenced(in: store) {
            completion(.success(refusal))
            return nil
        }
        let needsReserve = isAnyDiskLow
        if needsReserve, mutation.command.lowDiskExemption == nil { return refuse(.diskFull) }
        var mutation = mutation
        mutation.basis = max(applier.appliedIndex, 1)
        mutation.level = board.featureLevel
        mutation.steadyTime = mutation.timeToConfirm.flatMap { store.steadyClock.steadyTime(ifJumpedTo: $0) }
        guard mutation.command.level <= mutation.level else { return refuse(.needsUpgrade) }
        mutation.origin = settings.trail.flatMap { trail in
            let call = mutation.origin?.callRecord ?? AuditRecordBuilder.current?.record
            guard call != nil || trail.recording.isOn, !trail.hasExceededPendingLimit else { return nil }
            if mutation.level >= .v0_5 { mutation.origin?.markLogged() }
            return MutationOrigin(node: id, trailLength: trail.head.count, callRecord: call)
        }
        let sealed = keyring.sealLogEntry(mutation.encode().span.bytes)
        if needsReserve, !takeFromReserve(sealed.count, for: mutation) { return refuse(.diskFull) }
        let command = Raft.Command(sealed, onlyIfTerm: term, featureLevel: mutation.level.rawValue)
        guard book.add(mutation.id, command, completion: completion) else { return refuse(.overloaded) }
        let receivedAt = mutation.receivedAt.map(Instant.init(nanoseconds:)) ?? BootClock.now
        let proposal = (id: mutation.id, deadline: receivedAt + .milliseconds(settings.requestMilliseconds))
        if clock.verdict(on: mutation.timeToConfirm) == .confirmed { return proposal }
        hold(proposal, untilConfirmed: mutation.timeToConfirm)
        return nil
    }

    /// `apply` purges, prunes and sets deadlines by a mutation's time, so none enters the log with a time that the majority has not confirmed.
    private func hold(_ proposal: TimedProposal, untilConfirmed time: Timestamp?) {
        clock.whenDecided(on: time, until: proposal.deadline) { [self] verdict in
            guard verdict == .confirmed else { return book.fail(proposal.id, verdict.isContradicted ? .clocksDiffer : .unavailable) }
            submit([proposal])
        }
    }

    /// Hands open proposals to the driver, which takes them in one step.
    private func submit(_ proposals: [TimedProposal]) {
        for ((id, _), added) in zip(proposals, intake.add(proposals)) {
            switch added {
            case .needsWakeUp: wake()
            case .wakeUpPending: break
            case .refusedFull: book.fail(id, .overloaded)
            case .refusedClosed: book.fail(id, .stopping)
            }
        }
    }

    package func withdraw(_ id: ProposalID) {
        let refusal: ProposalFailure = clock.verdict.isContradicted ? .clocksDiffer : .unavailable
        onLoop { $0.withdraw(id, refusal) }
    }

    package func readBarrier(completion: @escaping @Sendable (Result<Void, ProposalFailure>) -> Void) {
        guard store.isTrusted else { return completion(.failure(.stateUntrusted)) }
        if board.isReadableNow { return completion(.success(())) }
        let deadline = BootClock.now + .milliseconds(settings.requestMilliseconds)
        switch intake.add(ClientRead(deadline: deadline, client: completion)) {
        case .needsWakeUp: wake()
        case .wakeUpPending: break
        case .refusedFull: completion(.failure(.overloaded))
        case .refusedClosed: completion(.failure(.stopping))
        }
    }

    package var isReadableNow: Bool { board.isReadableNow && store.isTrusted }

    /// Whether a read has passed this node's barrier in the last five seconds, or would pass it at once (`spec/raft.md` C15).
    package var passesBarrier: Bool { store.isTrusted && (board.isReadableNow || board.barrierProbe.hasPassed(at: BootClock.now)) }

    /// Renews the evidence for ``passesBarrier``. On the event loop, once a second.
    func probeBarrier() { driver.value.probeBarrier() }

    /// Asked often, it stays low: a look at the cluster is taken in the background when the last one is a while ago.
    package var stalenessMilliseconds: UInt64? {
        guard store.isTrusted else { return nil }
        if board.isReadableNow { return 0 }
        let age = board.currentAsOf.map { BootClock.now.elapsed(since: $0) }
        if age.map({ $0 > Self.freshFor }) ?? true, !isLooking.exchange(true, ordering: .relaxed) {
            readBarrier { _ in self.isLooking.store(false, ordering: .relaxed) }
        }
        return age.map { $0.nanoseconds / 1_000_000 + 1 }
    }

    private func wake() { onLoop { $0.drainInbox() } }

    // MARK: Peers

    /// A message of an authenticated peer. On the event loop.
    package func receive(_ message: Message) { driver.value.step(.message(message)) }

    /// A link to a peer opened or broke. On the event loop.
    package func connectionChanged(to node: NodeID, isUp: Bool) { driver.value.step(.peerConnection(node, isUp: isUp)) }

    /// The links with a peer are closed, and cannot be opened again. On the event loop.
    package func peerIsUnreachable(_ node: NodeID) {
        let driver = driver.value
        let peerWasLeader = driver.core.leader == node
        driver.step(.peerUnreachable(node))
        if peerWasLeader, driver.core.leader == nil { driver.logger.notice("the leader is unreachable", metadata: ["leader": "\(node)"]) }
    }

    // MARK: The operator's

    /// From any thread; completes on the event loop.
    package func change(_ change: MembershipChange) -> EventLoopFuture<CommandResult.Outcome> {
        eventLoop.flatSubmit { [driver] in driver.value.change(change) }
    }

    /// From any thread; completes on the event loop.
    ///
    /// - Parameter target: Nil for the voter that has caught up best.
    package func transferLeadership(to target: NodeID?) -> EventLoopFuture<CommandResult.Outcome> {
        eventLoop.flatSubmit { [driver] in driver.value.transferLeadership(to: target) }
    }

    // MARK: The leader's tasks

    /// Does these while this node leads, from now on.
    package func lead(with tasks: [any LeaderTask]) async {
        // Fails only when the event loop is gone, and the node with it.
        try? await eventLoop.submit { [self] in leaderTasks.value.setTasks(tasks, on: self) }.get()
    }

    /// See ``IdentityClaims/Reach/kept``. On the event loop.
    var keptIndex: UInt64 { min(driver.value.core.commit, driver.value.core.durableIndex).raw }

    /// The core's commit index. Unlike the board's copy, it moves on while the state's disk hangs. On the event loop.
    var commitIndex: UInt64 { driver.value.core.commit.raw }

    /// The last entry of this node's log. On the event loop.
    var lastEntry: EntryID { driver.value.core.lastEntry }

    /// Nil unless the entry is committed and still in the log. On the event loop.
    func committedTerm(at index: UInt64) -> UInt64? { index <= commitIndex ? driver.value.core.term(at: LogIndex(index))?.raw : nil }

    /// Takes the node out of the consensus for the rest of the process. Requests fail at once from then on. On the event loop.
    func stopConsensus() { driver.value.stop() }

    // MARK: Old keys

    /// The first entry that this node would send to another. On the event loop.
    var firstIndex: UInt64 { driver.value.core.firstIndex.raw }

    /// On the event loop.
    func cutLog(through index: UInt64) {
        if firstIndex <= index { driver.value.step(.cutLog(through: LogIndex(index))) }
    }

    func hasProposals(underKeysBefore term: UInt32) -> Bool {
        book.contains { command in
            let entry = command.payload
            return Keyring.term(ofWrapped: entry.span.bytes) != term
        }
    }

    // MARK: Backups

    /// Returns the first entries of a committed range; none if the log no longer has the first one.
    package func committedEntries(_ range: ClosedRange<UInt64>, byteCountMax: Int) async -> [Applier.Entry] {
        await withCheckedContinuation { continuation in
            log.readForBackup(LogIndex(range.lowerBound)...LogIndex(range.upperBound), byteCountMax: byteCountMax) {
                continuation.resume(returning: $0.map(Applier.Entry.init))
            }
        }
    }

    /// Retains two log files more than the consensus needs, so that a backup can catch up. It keeps none while the disk is low.
    package func retainLogForBackup(_ isRetained: Bool) { log.keepExtraSegments(isRetained && !isDiskLow ? 2 : 0) }

    /// The checksum of all rows at the last commit, which the nodes compare with each other.
    package var committedChecksum: (index: UInt64, checksum: UInt64)? { hashes.lastCommit }

    // MARK: Measures

    /// Proposals of this node's clients that have no outcome yet.
    package var openProposalCount: Int { book.count }
    /// Clients' reads that wait for their index, or for the state to reach it. On the event loop.
    var waitingReadCount: Int { driver.value.reads.count - (board.barrierProbe.isPending ? 1 : 0) }
    /// How long this node's proposals took to be applied.
    package var commits: LatencyHistogram { book.commitLatency }
    /// How long the log's disk took to make a group of entries durable.
    package var logSyncs: LatencyHistogram { log.syncs }
    /// How long the current write to the log or the state has taken, in seconds.
    package var diskSilence: Double { max(log.busySeconds, applier.busySeconds) }

    // MARK: The disk

    /// Free bytes on the log's file system; nil if it cannot tell.
    package var freeByteCount: Int? { space.freeByteCount }
    package var reserveFreeByteCount: Int { settings.reserveFreeByteCount }

    /// Whether less than the reserve is free here.
    package var isDiskLow: Bool { space.isLow || applier.isStalled }
    /// Whether writes are refused because this node or another has too little space.
    package var isAnyDiskLow: Bool { isDiskLow || clusterDiskLow.load(ordering: .relaxed) }

    /// Some member has too little space: no node takes writes until it has, so that none of them fails to apply one. Only a ``Revocation`` may
    /// use the reserve. Called once a second.
    func setClusterDiskLow(_ isLow: Bool) {
        clusterDiskLow.store(isLow, ordering: .relaxed)
        if !isLow, !isDiskLow { reserve.withLock { $0 = (ReserveAllowance(), false) } }
    }

    /// - Returns: Whether the mutation may be written although a disk is low.
    private func takeFromReserve(_ entryByteCount: Int, for mutation: Mutation) -> Bool {
        guard let kind = mutation.command.lowDiskExemption, !applier.isStalled, (freeByteCount ?? .max) >= ReserveAllowance.freeByteCountMin else {
            return false
        }
        let account = mutation.account
        if reserve.withLock({ $0.allowance.tryCharge(entryByteCount: entryByteCount, for: kind, of: account) }) { return true }
        if !reserve.withLock({ exchange(&$0.hasWarned, with: true) }) {
            logger.error(
                "a disk is low, and revocations through this node have used up their part of the reserve; free some space, or use another node",
                metadata: ["account": "\(account)", "kind": "\(kind.rawValue)"])
        }
        return false
    }

    // MARK: The end

    /// Refuses what comes from now on, makes what was handed to the log durable and what is committed applied, and ends the threads.
    package func close() async {
        intake.close()
        try? await eventLoop.submit { [driver] in driver.value.stop() }.get()
        log.close()
        snapshots.close()
        applier.close()
    }

    private func onLoop(_ body: @escaping @Sendable (RaftDriver) -> Void) {
        eventLoop.execute { [driver] in body(driver.value) }
    }
}

/// Brings other threads' news to the driver, which does not exist yet when they are made.
private final class DriverPost: Sendable {
    private let eventLoop: any EventLoop
    private let box: NIOLoopBoundBox<RaftDriver?>

    /// On the event loop.
    init(eventLoop: any EventLoop) {
        self.eventLoop = eventLoop
        box = NIOLoopBoundBox(nil, eventLoop: eventLoop)
    }

    func deliver(to driver: RaftDriver) { box.value = driver }

    func run(_ body: @escaping @Sendable (RaftDriver) -> Void) {
        eventLoop.execute { [box] in
            if let driver = box.value { body(driver) }
        }
    }
}
