package import Crypto
internal import LMDB
package import Logging
package import Requests
internal import Synchronization
internal import Telemetry
internal import Threads

/// Applies committed log entries to the state, in order, on a dedicated thread that is the only writer of LMDB.
///
/// Each entry is answered as soon as it has been applied inside the open write transaction. The thread commits that
/// transaction when a reader waits for it, when it has grown large or old, or as its commands' ``CommandEffects``
/// demand. The log provides durability: after a crash it is replayed from the last commit that survived.
///
/// Thread-safe.
package final class Applier: Sendable {
    /// A log entry that is durable and committed.
    package struct Entry: Sendable {
        package enum Content: Sendable {
            case mutation(Mutation)
            /// An encrypted mutation, as the replicated log stores it. The apply thread decrypts it.
            case sealed([UInt8])
            /// Only advances the applied index.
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

    /// Callbacks for the applier's events. They run on the apply thread and must not block.
    package struct Listener: Sendable {
        /// Called with each mutation's outcome when it is applied. Readers may still have to wait for the commit; see
        /// ``isVisible(_:)``.
        package var onApplied: @Sendable (ProposalID, Outcome) -> Void
        /// Called when ``appliedIndex`` or ``removableIndex`` has grown, at most once until the next ``acknowledgeProgress()``.
        /// Reads and elections wait for this call, so it does not wait for the commit, which may be seconds away.
        package var onProgress: @Sendable () -> Void
        /// Called with the state's hash after every ``Applier/hashInterval``th entry.
        package var onStateHash: @Sendable (UInt64, Digest) -> Void
        /// Called with the checksum of all rows after an entry: at each commit, and every few seconds at an entry that
        /// is the same on all nodes.
        package var onChecksum: @Sendable (_ index: UInt64, _ checksum: UInt64, _ isPeriodic: Bool) -> Void = {
            _, _, _ in
        }
        /// Called when applying has failed permanently. Returns true if it has handled the cause; otherwise the failure
        /// is fatal. Unlike the other callbacks, it may block.
        package var handleFailure: @Sendable (any Error) -> Bool = { _ in false }

        package init(
            onApplied: @escaping @Sendable (ProposalID, Outcome) -> Void = { _, _ in },
            advanced: @escaping @Sendable () -> Void = {},
            hashed: @escaping @Sendable (UInt64, Digest) -> Void = { _, _ in }
        ) {
            self.onApplied = onApplied
            self.onProgress = advanced
            self.onStateHash = hashed
        }
    }

    /// A snapshot file that replaces the state.
    struct SnapshotToInstall: Sendable {
        let path: String
        let completion: @Sendable (SnapshotSummary) -> Void
    }

    enum Work: Sendable {
        case entry(Entry)
        case install(SnapshotToInstall)
    }

    /// Nodes compare their state hashes at log indexes that are multiples of this.
    package static let hashInterval: UInt64 = 64

    private let queue = WorkQueue<Work>(countMax: .max, byteCountMax: .max)
    private let listener: Listener
    private let isNotificationPending = Atomic<Bool>(false)
    private let appliedIndexStorage: Atomic<UInt64>
    private let permissionChangeIndexStorage: Atomic<UInt64>
    private let accountChangeIndexStorage: Atomic<UInt64>
    private let policyChangeIndexStorage: Atomic<UInt64>
    /// The log index of the last mutation that stored access dates.
    private let accessDatesIndex = Atomic<UInt64>(0)
    /// The log index of the last entry whose commit is not ``CommandEffects/CommitMode/deferred``.
    private let undeferredIndex = Atomic<UInt64>(0)
    private let defersCommits = Atomic(true)
    private let visibility: Visibility
    private let isClosing = Atomic<Bool>(false)
    private let isStalledStorage = Atomic<Bool>(false)
    private let removableIndexStorage: Atomic<UInt64>
    /// When the thread started its current apply or commit, in nanoseconds since boot. Nil while it waits for work or
    /// installs a snapshot.
    private let busySince = Mutex<UInt64?>(nil)
    private let isInstallingStorage = Atomic<Bool>(false)
    private let thread = Mutex<WorkerThread?>(nil)

    /// Starts the thread.
    ///
    /// - Parameter appliedIndex: The index of the last entry that is durably committed to the state.
    /// - Parameter fatal: Called once with an error message when the state can no longer be written. Nothing is applied
    ///   after that.
    package init(
        stateMachine: any ReplicatedStateMachine, appliedIndex: UInt64, logger: Logger, listener: Listener = Listener(),
        fatal: @escaping @Sendable (String) -> Void
    ) {
        self.listener = listener
        appliedIndexStorage = Atomic(appliedIndex)
        permissionChangeIndexStorage = Atomic(appliedIndex)
        accountChangeIndexStorage = Atomic(appliedIndex)
        policyChangeIndexStorage = Atomic(appliedIndex)
        visibility = Visibility(visibleIndex: appliedIndex)
        removableIndexStorage = Atomic(appliedIndex)
        let worker = WorkerThread("apply") { [unowned self] in
            // `unowned` is safe, since `close` joins this thread before the last reference is released.
            do {
                var loop = ApplyLoop(
                    stateMachine: stateMachine, lastCommittedIndex: appliedIndex, logger: logger, applier: self)
                try loop.run()
            } catch {
                if !listener.handleFailure(error) { fatal("the state cannot be written: \(error)") }
            }
        }
        thread.withLock { $0 = worker }
    }

    /// Log entries up to this index are in a commit that is certainly on disk, so they may be removed from the log.
    ///
    /// With `MDB_NOMETASYNC`, a machine crash may lose the last commit, so this is the index of the commit before it.
    package var removableIndex: UInt64 { removableIndexStorage.load(ordering: .relaxed) }

    /// All entries up to this index are applied. Queries either see them or wait for their commit.
    package var appliedIndex: UInt64 { appliedIndexStorage.load(ordering: .sequentiallyConsistent) }

    /// The log index of the last permission change in any account. A read that was authorized before it, and is not
    /// answered yet, is authorized again.
    package var permissionChangeIndex: UInt64 { permissionChangeIndexStorage.load(ordering: .acquiring) }

    /// The log index of the last permission change that advanced an account's revision. Changes of single resources do
    /// not count.
    package var accountChangeIndex: UInt64 { accountChangeIndexStorage.load(ordering: .acquiring) }

    /// The log index of the last change of a resource's own policy.
    package var policyChangeIndex: UInt64 { policyChangeIndexStorage.load(ordering: .acquiring) }

    /// Re-arms ``Listener/onProgress`` for future progress. Call it before reading the indexes.
    package func acknowledgeProgress() { isNotificationPending.store(false, ordering: .sequentiallyConsistent) }

    /// Whether a full disk prevents the state from being written. No new entries should enter the log meanwhile.
    package var isStalled: Bool { isStalledStorage.load(ordering: .relaxed) }

    /// How long the thread has been working on one entry and its commit, in seconds. This detects a hanging disk, which
    /// reports no error.
    package var busySeconds: Double {
        busySince.withLock { $0 }.map { (Double(MonotonicClock.nanosecondsSinceBoot) - Double($0)) / 1e9 } ?? 0
    }

    /// Whether a snapshot is replacing the state. That may take minutes on a healthy disk, so ``busySeconds`` excludes
    /// it.
    package var isInstalling: Bool { isInstallingStorage.load(ordering: .relaxed) }

    /// Queues durable entries. Call it in log order, from a single thread.
    package func enqueue(_ entries: [Entry]) {
        do throws(WorkQueue<Work>.Refusal) {
            try queue.add(contentsOf: entries.map(Work.entry))
        } catch {
            // Happens only after `close`. The entries are durable and will be applied at the next start.
            for entry in entries { entry.completion?(.failure(.outcomeUnknown)) }
        }
    }

    /// Replaces the state with that of a snapshot file, after the work that is already queued. Entries that the
    /// snapshot covers are then skipped.
    ///
    /// - Parameter completion: Called on the apply thread when the new state is durable. A failure is fatal, since the
    ///   log has already been reset to the snapshot.
    package func install(_ path: String, completion: @escaping @Sendable (SnapshotSummary) -> Void) {
        // After `close` the snapshot is installed at the next start.
        try? queue.add(.install(SnapshotToInstall(path: path, completion: completion)))
    }

    /// Applies and commits what is queued, then ends the thread.
    package func close() {
        isClosing.store(true, ordering: .relaxed)
        queue.close()
        thread.withLock { $0.take() }?.join()
    }

    /// A deferred commit holds LMDB's writer lock for seconds, so another thread that needs the lock turns this off.
    package func setDefersCommits(_ isOn: Bool) {
        defersCommits.store(isOn, ordering: .sequentiallyConsistent)
        queue.nudge()
    }

    // MARK: Readers

    /// Whether a read transaction that starts now shows every acknowledged change of `resource`.
    package func isVisible(_ resource: ResourceKey) -> Bool { visibility.isVisible(resource) }

    /// Calls `body` once a read transaction shows every acknowledged change: immediately on this thread if it already
    /// does, otherwise on the apply thread after the commit, which this call triggers early. `body` must not block.
    package func whenEverythingIsVisible(_ body: @escaping @Sendable () -> Void) {
        if visibility.isVisible(nil) || visibility.wait(for: nil, body) == .notNeeded { return body() }
        queue.nudge()
    }

    /// Whether a read transaction that starts now shows every acknowledged change that an API call can read.
    package var isEverythingVisible: Bool { undeferredIndex.load(ordering: .sequentiallyConsistent) <= visibleIndex }

    /// The number of applied entries that a read transaction does not show yet.
    package var uncommittedCount: UInt64 {
        let visibleIndex = visibleIndex
        return max(appliedIndex, visibleIndex) - visibleIndex
    }

    /// Like ``visibleIndex``, but includes the entries after it if no API call can read their changes.
    package var clientVisibleIndex: UInt64 {
        let index = appliedIndex
        return isEverythingVisible ? index : visibleIndex
    }

    /// Whether a read transaction that starts now shows every applied access date. Other reads do not wait for access
    /// dates.
    package var areAccessDatesVisible: Bool {
        accessDatesIndex.load(ordering: .sequentiallyConsistent) <= visibility.visibleIndex
    }

    /// Like ``whenEverythingIsVisible(_:)``, for one resource or, if `resource` is nil, for all changes. Does not wait
    /// out a full disk, which may last indefinitely: `body` gets false instead.
    package func whenVisibleOrStalled(_ resource: ResourceKey?, _ body: @escaping @Sendable (_ isVisible: Bool) -> Void)
    {
        if visibility.isVisible(resource) { return body(true) }
        switch visibility.wait(for: resource, { body(true) }, onStall: { body(false) }) {
        case .notNeeded: body(true)
        case .stalled: body(false)
        case .registered: queue.nudge()
        }
    }

    /// Like ``whenVisibleOrStalled(_:_:)``, for the entries up to `index`, which the thread must have applied or be
    /// applying.
    package func whenVisibleOrStalled(through index: UInt64, _ body: @escaping @Sendable (_ isVisible: Bool) -> Void) {
        switch visibility.wait(through: index, { body(true) }, onStall: { body(false) }) {
        case .notNeeded: body(true)
        case .stalled: body(false)
        case .registered: queue.nudge()
        }
    }

    // MARK: Watchers

    /// A handle for cancelling a wait for the next commit.
    package struct Watch: Sendable {
        fileprivate let id: UInt64?
    }

    /// A read transaction that starts now shows all entries up to this index.
    package var visibleIndex: UInt64 { visibility.visibleIndex }

    /// Calls `body` once, when a read transaction shows entries after `index`: immediately on this thread if it already
    /// does, otherwise on the apply thread after the next commit. `body` must not block.
    ///
    /// - Parameter index: The value of ``visibleIndex`` from before the query that found nothing.
    package func watch(beyond index: UInt64, _ body: @escaping @Sendable () -> Void) -> Watch {
        let watchID = visibility.watch(beyond: index, body)
        if watchID == nil { body() }
        return Watch(id: watchID)
    }

    /// Does nothing if the watch has already fired.
    package func cancel(_ watch: Watch) {
        if let watchID = watch.id { visibility.cancel(watch: watchID) }
    }

    /// Returns when a read transaction shows entries after `index`, or when the task is cancelled. It also returns after
    /// five seconds, for an idle task whose work depends on more than the state.
    package func waitForCommit(beyond index: UInt64) async {
        let (events, continuation) = AsyncStream.makeStream(of: Void.self)
        let commitWatch = watch(beyond: index) { continuation.finish() }
        let timer = Task {
            try? await Task.sleep(for: .seconds(5))
            continuation.finish()
        }
        for await _ in events {}
        timer.cancel()
        cancel(commitWatch)
    }

    // MARK: For the apply thread

    /// Takes all queued work, waiting up to `milliseconds` for some to arrive; without a limit if nil.
    func takeWork(waiting milliseconds: Int?) -> (elements: [Work], isClosed: Bool) {
        busySince.withLock { $0 = nil }
        defer { recordProgress() }
        return queue.takeAll(waiting: milliseconds)
    }
    func recordProgress() { busySince.withLock { $0 = MonotonicClock.nanosecondsSinceBoot } }
    func setInstalling(_ isInstalling: Bool) {
        busySince.withLock { $0 = isInstalling ? nil : MonotonicClock.nanosecondsSinceBoot }
        isInstallingStorage.store(isInstalling, ordering: .relaxed)
    }
    /// - Parameter change: The mutation applied at `index`, if readers cannot see it yet.
    func didApply(_ index: UInt64, _ change: (mutation: Mutation, effects: CommandEffects)? = nil) {
        if change?.effects.commit != .deferred || !mayDeferCommits {
            undeferredIndex.store(index, ordering: .sequentiallyConsistent)
        }
        if let (mutation, effects) = change {
            // Order matters: a reader that sees the permission change must also wait for its commit, or it would cache
            // the old permissions as current.
            visibility.recordApplied(
                index, touching: effects.resource.map { ResourceKey(account: mutation.account, name: $0) },
                effects.otherResources)
            invalidatePermissions(at: index, by: effects, at: mutation.level)
            if effects.commit == .polled { visibility.recordPolledChange() }
            if effects.commit == .accessDates { accessDatesIndex.store(index, ordering: .sequentiallyConsistent) }
        } else {
            visibility.recordApplied(index, touching: nil)
        }
        appliedIndexStorage.store(index, ordering: .sequentiallyConsistent)
    }
    /// Invalidates cached permissions. Call it before ``appliedIndex`` advances, since they must not be used after
    /// that.
    func invalidatePermissions(at index: UInt64, by effects: CommandEffects, at level: FeatureLevel) {
        if effects.permissions == .resourcePolicy { policyChangeIndexStorage.store(index, ordering: .releasing) }
        if effects.changesAccount(at: level) { accountChangeIndexStorage.store(index, ordering: .releasing) }
        if effects.permissions != .unchanged { permissionChangeIndexStorage.store(index, ordering: .releasing) }
    }
    /// Invalidates all cached permissions, since a snapshot may change anything. Call it before the commit, so that no
    /// read of the new state uses old permissions.
    func willCommitSnapshot(at index: UInt64) {
        // Update the visibility first: a reader that sees the permission change must also wait for its commit.
        undeferredIndex.store(index, ordering: .sequentiallyConsistent)
        visibility.recordApplied(index, touching: nil)
        policyChangeIndexStorage.store(index, ordering: .releasing)
        accountChangeIndexStorage.store(index, ordering: .releasing)
        permissionChangeIndexStorage.store(index, ordering: .releasing)
    }
    func notifyApplied(_ mutation: Mutation, _ outcome: Outcome) { listener.onApplied(mutation.id, outcome) }
    func notifyHash(_ hash: Digest, at index: UInt64) { listener.onStateHash(index, hash) }
    func notifyChecksum(_ checksum: UInt64, at index: UInt64, isPeriodic: Bool = false) {
        listener.onChecksum(index, checksum, isPeriodic)
    }

    func notifyProgress() {
        if !isNotificationPending.exchange(true, ordering: .sequentiallyConsistent) { listener.onProgress() }
    }
    func didCommit() { visibility.recordCommit() }
    var mayDeferCommits: Bool { defersCommits.load(ordering: .sequentiallyConsistent) }
    var isCommitRequested: Bool { visibility.isCommitRequested }
    var isStopRequested: Bool { isClosing.load(ordering: .relaxed) }
    func setRemovableIndex(_ index: UInt64) { removableIndexStorage.store(index, ordering: .relaxed) }
    /// Returns whether the value changed.
    func setStalled(_ isStalled: Bool) -> Bool {
        if isStalled { visibility.recordStall() }
        return isStalledStorage.exchange(isStalled, ordering: .relaxed) != isStalled
    }
}
