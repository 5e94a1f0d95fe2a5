package import Crypto
internal import LMDB
package import Logging
package import Requests
internal import Synchronization
internal import Threads

/// Applies committed entries to the state, in order, on a thread of its own that is the only writer of LMDB.
///
/// Each entry is answered as soon as it has been applied inside the open write transaction. The transaction is committed at the
/// thread's own pace: when a reader waits for it, when the queue runs dry, or when it has grown large or old. Durability is the
/// log's: after a crash the log is replayed from the last commit that survived.
///
/// Safe from any thread.
package final class Applier: Sendable {
    /// An entry of the log that is durable and committed.
    package struct Entry: Sendable {
        package enum Content: Sendable {
            case mutation(Mutation)
            /// A mutation as it stands in a replicated log; the thread opens it.
            case sealed([UInt8])
            /// Moves the position only.
            case noop
            case membership([UInt8], FeatureLevel)
        }

        package var index: UInt64
        /// 0 in a log without terms.
        package var term: UInt64
        package var content: Content
        /// Length in the log, in bytes.
        package var byteCount: Int
        package var completion: (@Sendable (Result<Outcome, ProposalFailure>) -> Void)?

        package init(
            index: UInt64, term: UInt64, content: Content, byteCount: Int,
            completion: (@Sendable (Result<Outcome, ProposalFailure>) -> Void)? = nil
        ) {
            self.index = index
            self.term = term
            self.content = content
            self.byteCount = byteCount
            self.completion = completion
        }
    }

    /// What others want to hear of. Called on the thread; must not block.
    package struct Listener: Sendable {
        /// Every mutation with its outcome, when it is applied; readers may have to wait for the commit, see ``isVisible(_:)``.
        package var applied: @Sendable (ProposalID, Outcome) -> Void
        /// ``appliedIndex`` or ``removableIndex`` grew. Called once until the next ``acknowledge()``; only now and then, unless
        /// ``Applier/isAwaited``.
        package var advanced: @Sendable () -> Void
        /// The hash of the state after every ``Applier/hashInterval``th entry.
        package var hashed: @Sendable (UInt64, Digest) -> Void
        /// The checksum of all rows after an entry: at each commit, and every few seconds at an entry that all nodes choose alike.
        package var checksummed: @Sendable (_ index: UInt64, _ checksum: UInt64, _ isPeriodic: Bool) -> Void = { _, _, _ in }
        /// Applying has failed for good. Returns true if it has dealt with the cause; otherwise the failure is fatal. It may block.
        package var handleFailure: @Sendable (any Error) -> Bool = { _ in false }

        package init(
            applied: @escaping @Sendable (ProposalID, Outcome) -> Void = { _, _ in }, advanced: @escaping @Sendable () -> Void = {},
            hashed: @escaping @Sendable (UInt64, Digest) -> Void = { _, _ in }
        ) {
            self.applied = applied
            self.advanced = advanced
            self.hashed = hashed
        }
    }

    /// An image that takes the place of the state.
    struct Image: Sendable {
        let path: String
        let completion: @Sendable (SnapshotSummary) -> Void
    }

    enum Work: Sendable {
        case entry(Entry)
        case install(Image)
    }

    /// Indexes that are multiples of this are the ones at which nodes compare their states.
    package static let hashInterval: UInt64 = 64

    private let queue = WorkQueue<Work>(countMax: .max, byteCountMax: .max)
    private let listener: Listener
    private let isAnnounced = Atomic<Bool>(false)
    private let isAwaitedStorage = Atomic<Bool>(false)
    private let appliedIndexStorage: Atomic<UInt64>
    private let accessIndexStorage: Atomic<UInt64>
    private let accountIndexStorage: Atomic<UInt64>
    private let policyIndexStorage: Atomic<UInt64>
    /// Position of the last mutation that stored access dates.
    private let accessDatesIndex = Atomic<UInt64>(0)
    private let visibility: Visibility
    private let isClosing = Atomic<Bool>(false)
    private let isStalledStorage = Atomic<Bool>(false)
    private let removableIndexStorage: Atomic<UInt64>
    /// When the thread began to apply or commit what it is working on. Nil while it waits for work or installs an image.
    private let busySince = Mutex<ContinuousClock.Instant?>(nil)
    private let isInstallingStorage = Atomic<Bool>(false)
    private let thread = Mutex<WorkerThread?>(nil)

    /// Starts the thread.
    ///
    /// - Parameters:
    ///   - appliedIndex: Position of the last entry that is committed and durable.
    ///   - fatal: Called once with a sentence when the state can no longer be written; nothing is applied after that.
    package init(
        stateMachine: any ReplicatedStateMachine, appliedIndex: UInt64, logger: Logger, listener: Listener = Listener(),
        fatal: @escaping @Sendable (String) -> Void
    ) {
        self.listener = listener
        appliedIndexStorage = Atomic(appliedIndex)
        accessIndexStorage = Atomic(appliedIndex)
        accountIndexStorage = Atomic(appliedIndex)
        policyIndexStorage = Atomic(appliedIndex)
        visibility = Visibility(visibleIndex: appliedIndex)
        removableIndexStorage = Atomic(appliedIndex)
        let worker = WorkerThread("apply") { [unowned self] in
            // `close` joins this thread before the last reference may go.
            do {
                var loop = ApplyLoop(stateMachine: stateMachine, lastCommitted: appliedIndex, logger: logger, owner: self)
                try loop.run()
            } catch {
                if !listener.handleFailure(error) { fatal("the state cannot be written: \(error)") }
            }
        }
        thread.withLock { $0 = worker }
    }

    /// Log entries through this position are in a checkpoint that is certainly on disk: they may be removed from the log.
    ///
    /// With `MDB_NOMETASYNC` the last commit may be lost in a crash of the machine, so this is the commit before the last.
    package var removableIndex: UInt64 { removableIndexStorage.load(ordering: .relaxed) }

    /// Everything up to here is applied, and visible to queries or waited for by them.
    package var appliedIndex: UInt64 { appliedIndexStorage.load(ordering: .sequentiallyConsistent) }

    /// Position of the last change of who may do what, in whatever account. What was read before it and is not told yet is decided about again.
    package var accessIndex: UInt64 { accessIndexStorage.load(ordering: .acquiring) }

    /// The same without changes of single resources: position of the last one that gave an account another revision (``AccessBasis``).
    package var accountIndex: UInt64 { accountIndexStorage.load(ordering: .acquiring) }

    /// Position of the last change of a resource's own policy.
    package var policyIndex: UInt64 { policyIndexStorage.load(ordering: .acquiring) }

    /// Whether somebody waits for ``appliedIndex`` to grow, and hears of every step. Set it before looking at the index: then either the look
    /// shows what was applied, or ``Listener/advanced`` is called for it.
    package var isAwaited: Bool {
        get { isAwaitedStorage.load(ordering: .sequentiallyConsistent) }
        set { isAwaitedStorage.store(newValue, ordering: .sequentiallyConsistent) }
    }

    /// Another call of ``Listener/advanced`` is wanted for what comes from now on. Call it before looking at the indexes.
    package func acknowledge() { isAnnounced.store(false, ordering: .sequentiallyConsistent) }

    /// Whether a full disk keeps the state from being written: nothing more should enter the log.
    package var isStalled: Bool { isStalledStorage.load(ordering: .relaxed) }

    /// How long the thread has been working on one entry and its commit, in seconds. A disk that hangs gives no error.
    package var busySeconds: Double { busySince.withLock { $0 }.map { (.now - $0) / .seconds(1) } ?? 0 }

    /// Whether an image is replacing the state. That may take minutes on a sound disk, so ``busySeconds`` leaves it out.
    package var isInstalling: Bool { isInstallingStorage.load(ordering: .relaxed) }

    /// Takes durable entries, in log order, from one thread.
    package func enqueue(_ entries: [Entry]) {
        do throws(WorkQueue<Work>.Refusal) {
            try queue.add(contentsOf: entries.map(Work.entry))
        } catch {
            // Only after `close`: the entries are durable and will be applied at the next start.
            for entry in entries { entry.completion?(.failure(.outcomeUnknown)) }
        }
    }

    /// Replaces the state by that of an image file, behind what is queued; entries that the image covers are passed over then.
    ///
    /// - Parameter completion: Called on the thread when the new state is durable. A failure is fatal, as the log is the image's already.
    package func install(_ path: String, completion: @escaping @Sendable (SnapshotSummary) -> Void) {
        // After `close` the image is installed at the next start.
        try? queue.add(.install(Image(path: path, completion: completion)))
    }

    /// Applies and commits what is queued, then ends the thread.
    package func close() {
        isClosing.store(true, ordering: .relaxed)
        queue.close()
        thread.withLock { $0.take() }?.join()
    }

    // MARK: Readers

    /// Whether a read transaction that starts now shows every acknowledged change of `resource`.
    package func isVisible(_ resource: ResourceKey) -> Bool { visibility.isVisible(resource) }

    /// Calls `body` when a read transaction shows every acknowledged change: at once on this thread if it does already,
    /// else on the apply thread after the commit, which this call speeds up. `body` must not block.
    package func whenEverythingIsVisible(_ body: @escaping @Sendable () -> Void) {
        if visibility.isVisible(nil) || visibility.wait(for: nil, body) == .notNeeded { return body() }
        queue.nudge()
    }

    /// Whether a read transaction that starts now shows every acknowledged change.
    package var isEverythingVisible: Bool { visibility.isVisible(nil) }

    /// Whether it shows every access date that was applied. Other reads do not wait for those.
    package var areAccessDatesVisible: Bool { accessDatesIndex.load(ordering: .sequentiallyConsistent) <= visibility.visibleIndex }

    /// As ``whenEverythingIsVisible(_:)``, for one resource or for every acknowledged change if `nil`, for those who would rather know than
    /// wait: `body` gets false when a full disk keeps the change from being written, which may last.
    package func whenVisibleOrStalled(_ resource: ResourceKey?, _ body: @escaping @Sendable (_ isVisible: Bool) -> Void) {
        if visibility.isVisible(resource) { return body(true) }
        switch visibility.wait(for: resource, { body(true) }, onStall: { body(false) }) {
        case .notNeeded: body(true)
        case .stalled: body(false)
        case .begun: queue.nudge()
        }
    }

    /// The same for the entries up to `index`, which the thread has applied or is applying.
    package func whenVisibleOrStalled(through index: UInt64, _ body: @escaping @Sendable (_ isVisible: Bool) -> Void) {
        switch visibility.wait(through: index, { body(true) }, onStall: { body(false) }) {
        case .notNeeded: body(true)
        case .stalled: body(false)
        case .begun: queue.nudge()
        }
    }

    // MARK: Watchers

    /// A wait for the next commit.
    package struct Watch: Sendable {
        fileprivate let number: UInt64?
    }

    /// A read transaction that starts now shows everything up to here.
    package var visibleIndex: UInt64 { visibility.visibleIndex }

    /// Calls `body` once, when a read transaction shows more than the entries up to `index`: at once on this thread if it does already, else on
    /// the apply thread after the next commit. `body` must not block.
    ///
    /// - Parameter index: ``visibleIndex``, taken before the query that found nothing.
    package func watch(beyond index: UInt64, _ body: @escaping @Sendable () -> Void) -> Watch {
        let number = visibility.watch(beyond: index, body)
        if number == nil { body() }
        return Watch(number: number)
    }

    /// Does nothing if the watch is over.
    package func cancel(_ watch: Watch) {
        if let number = watch.number { visibility.cancel(watch: number) }
    }

    // MARK: For the thread

    /// Waits for entries; see `WorkQueue.takeAll`.
    func take(waiting milliseconds: Int?) -> (elements: [Work], isClosed: Bool) {
        busySince.withLock { $0 = nil }
        defer { noteProgress() }
        return queue.takeAll(waiting: milliseconds)
    }
    func noteProgress() { busySince.withLock { $0 = .now } }
    func setInstalling(_ isInstalling: Bool) {
        busySince.withLock { $0 = isInstalling ? nil : .now }
        isInstallingStorage.store(isInstalling, ordering: .relaxed)
    }
    /// - Parameter change: What was applied there, if readers do not see it yet.
    func didApply(_ index: UInt64, _ change: (mutation: Mutation, effects: CommandEffects)? = nil) {
        if let (mutation, effects) = change {
            // In this order: who sees that rights have changed must wait for the new ones, or would remember the old ones as new.
            visibility.applied(index, touching: effects.resource.map { ResourceKey(account: mutation.account, name: $0) }, effects.others)
            rightsChanged(at: index, by: effects, at: mutation.level)
            if effects.commit == .accessDates { accessDatesIndex.store(index, ordering: .sequentiallyConsistent) }
        } else {
            visibility.applied(index, touching: nil)
        }
        appliedIndexStorage.store(index, ordering: .sequentiallyConsistent)
    }
    /// Tells those who remember rights which are old. Call it before ``appliedIndex`` moves, after which nobody may go by them.
    func rightsChanged(at index: UInt64, by effects: CommandEffects, at level: FeatureLevel) {
        if effects.rights == .resourcePolicy { policyIndexStorage.store(index, ordering: .releasing) }
        if effects.changesAccount(at: level) { accountIndexStorage.store(index, ordering: .releasing) }
        if effects.rights != .unchanged { accessIndexStorage.store(index, ordering: .releasing) }
    }
    /// The same for an image, which may change everything. Call it before the commit, so that nobody reads the new state by old rights.
    func willShowImage(at index: UInt64) {
        // First, as in `didApply`.
        visibility.applied(index, touching: nil)
        policyIndexStorage.store(index, ordering: .releasing)
        accountIndexStorage.store(index, ordering: .releasing)
        accessIndexStorage.store(index, ordering: .releasing)
    }
    func tell(_ mutation: Mutation, _ outcome: Outcome) { listener.applied(mutation.id, outcome) }
    func tellHash(_ hash: Digest, at index: UInt64) { listener.hashed(index, hash) }
    func tellChecksum(_ checksum: UInt64, at index: UInt64, isPeriodic: Bool = false) { listener.checksummed(index, checksum, isPeriodic) }

    func announce() {
        if !isAnnounced.exchange(true, ordering: .sequentiallyConsistent) { listener.advanced() }
    }
    func didCommit() { visibility.committed() }
    var isCommitWanted: Bool { visibility.isCommitWanted }
    var isAskedToStop: Bool { isClosing.load(ordering: .relaxed) }
    func setRemovableIndex(_ index: UInt64) { removableIndexStorage.store(index, ordering: .relaxed) }
    /// Returns whether this is news.
    func setStalled(_ isStalled: Bool) -> Bool {
        if isStalled { visibility.stalled() }
        return isStalledStorage.exchange(isStalled, ordering: .relaxed) != isStalled
    }
}
