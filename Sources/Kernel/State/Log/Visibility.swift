internal import Synchronization

/// Tracks the resources whose changes were acknowledged but are not yet in a committed transaction, so that readers
/// would miss them.
///
/// Thread-safe. A reader takes the lock only if its resource, or another one in the same slot, has such a change.
final class Visibility: Sendable {
    typealias Waiter = @Sendable () -> Void

    /// While there are watchers, ``CommandEffects/CommitMode/polled`` changes are committed at least this often.
    private static let watchInterval = Duration.milliseconds(50)

    /// Must be a power of two. It is about ten times the number of entries in the largest transaction.
    private static let slotCount = 16_384

    private struct State {
        /// Hashes of the resources that have changed since the last commit. A collision only makes a reader wait
        /// needlessly.
        var changedResourceHashes: Set<Int> = []
        var appliedIndex: UInt64 = 0
        var waiters: [PendingRead] = []
        /// Callbacks for the next commit, whatever it contains, by watch ID.
        var watchers: [UInt64: Waiter] = [:]
        var nextWatchID: UInt64 = 1
        var hasPolledChange = false
        /// When a commit last woke watchers.
        var watchersWokenAt: ContinuousClock.Instant?
        /// Whether a full disk is blocking the next commit.
        var isStalled = false
    }

    private struct PendingRead {
        let waiter: Waiter
        /// Called instead of `waiter` if a full disk stalls the commit.
        let onStall: Waiter?
    }

    private let state: Mutex<State>
    // These are written under the lock, and read without it.
    private let hasUncommittedChanges = Atomic<Bool>(false)
    private let visibleIndexStorage: Atomic<UInt64>
    /// The log index of the newest change of any resource in each slot, indexed by hash. Marked unsafe only because it
    /// is a pointer: the pointer never changes, and it points to atomics.
    nonisolated(unsafe) private let slots = UnsafeMutablePointer<Atomic<UInt64>>.allocate(
        capacity: Visibility.slotCount)

    init(visibleIndex: UInt64) {
        state = Mutex(State(appliedIndex: visibleIndex))
        visibleIndexStorage = Atomic(visibleIndex)
        for slot in 0..<Self.slotCount { (slots + slot).initialize(to: Atomic(0)) }
    }

    deinit { slots.deinitialize(count: Self.slotCount).deallocate() }

    /// Records that the mutation at `index` has been applied and is about to be acknowledged.
    ///
    /// - Parameter otherResources: Resources that it changed in addition to `resource`.
    func recordApplied(_ index: UInt64, touching resource: ResourceKey?, _ otherResources: [ResourceKey] = []) {
        state.withLock {
            $0.appliedIndex = index
            if let resource { markChanged(resource, in: &$0) }
            for resource in otherResources { markChanged(resource, in: &$0) }
            hasUncommittedChanges.store(true, ordering: .sequentiallyConsistent)
        }
    }

    func recordPolledChange() { state.withLock { $0.hasPolledChange = true } }

    private func markChanged(_ resource: ResourceKey, in state: inout State) {
        let hash = resource.hashValue
        state.changedResourceHashes.insert(hash)
        slots[hash & (Self.slotCount - 1)].store(state.appliedIndex, ordering: .sequentiallyConsistent)
    }

    /// Records that everything applied so far is committed, and wakes all waiters and watchers.
    func recordCommit() {
        let ready = state.withLock { state in
            visibleIndexStorage.store(state.appliedIndex, ordering: .sequentiallyConsistent)
            state.changedResourceHashes.removeAll(keepingCapacity: state.changedResourceHashes.count < Self.slotCount)
            hasUncommittedChanges.store(false, ordering: .sequentiallyConsistent)
            state.isStalled = false
            state.hasPolledChange = false
            if !state.watchers.isEmpty { state.watchersWokenAt = .now }
            return (waiters: exchange(&state.waiters, with: []), watchers: exchange(&state.watchers, with: [:]))
        }
        for pendingRead in ready.waiters { pendingRead.waiter() }
        for watcher in ready.watchers.values { watcher() }
    }

    /// Records that the next commit is waiting for disk space, and releases the waiters that have an `onStall`
    /// callback.
    func recordStall() {
        let stallCallbacks = state.withLock { state in
            state.isStalled = true
            defer { state.waiters.removeAll { $0.onStall != nil } }
            return state.waiters.compactMap(\.onStall)
        }
        for onStall in stallCallbacks { onStall() }
    }

    /// The log index up to which readers see every change.
    var visibleIndex: UInt64 { visibleIndexStorage.load(ordering: .sequentiallyConsistent) }

    /// Whether a reader waits for a commit, or a watcher has waited long enough for a polled change.
    var isCommitRequested: Bool {
        state.withLock { state in
            !state.waiters.isEmpty
                || state.hasPolledChange && !state.watchers.isEmpty
                    && state.watchersWokenAt.map { $0 + Self.watchInterval <= .now } ?? true
        }
    }

    /// Registers `watcher` for the next commit.
    ///
    /// - Returns: The watch ID; nil, without registering, if readers already see entries after `index`.
    func watch(beyond index: UInt64, _ watcher: @escaping Waiter) -> UInt64? {
        state.withLock { state in
            guard visibleIndex <= index else { return nil }
            defer { state.nextWatchID += 1 }
            state.watchers[state.nextWatchID] = watcher
            return state.nextWatchID
        }
    }

    func cancel(watch watchID: UInt64) { _ = state.withLock { $0.watchers.removeValue(forKey: watchID) } }

    /// Whether a transaction that starts now shows every acknowledged change of `resource`, or of all resources if it
    /// is nil.
    func isVisible(_ resource: ResourceKey?) -> Bool {
        guard hasUncommittedChanges.load(ordering: .sequentiallyConsistent) else { return true }
        let hash = resource?.hashValue
        if let hash, slots[hash & (Self.slotCount - 1)].load(ordering: .sequentiallyConsistent) <= visibleIndex {
            return true
        }
        return state.withLock { !isPending(hash, in: $0) }
    }

    enum WaitResult { case notNeeded, registered, stalled }

    /// Registers `waiter` for the next commit if a change of `resource` is not visible yet.
    ///
    /// - Parameter onStall: Called instead of `waiter` if the disk fills up meanwhile. If the disk is already full,
    ///   neither is registered.
    func wait(for resource: ResourceKey?, _ waiter: @escaping Waiter, onStall: Waiter? = nil) -> WaitResult {
        state.withLock { state in
            guard isPending(resource?.hashValue, in: state) else { return .notNeeded }
            guard !state.isStalled || onStall == nil else { return .stalled }
            state.waiters.append(PendingRead(waiter: waiter, onStall: onStall))
            return .registered
        }
    }

    /// Registers `waiter` for the next commit if the entry at `index` is not visible yet.
    func wait(through index: UInt64, _ waiter: @escaping Waiter, onStall: @escaping Waiter) -> WaitResult {
        state.withLock { state in
            guard visibleIndex < index else { return .notNeeded }
            guard !state.isStalled else { return .stalled }
            state.waiters.append(PendingRead(waiter: waiter, onStall: onStall))
            return .registered
        }
    }

    /// - Parameter hash: A resource's hash; nil to check for any change.
    private func isPending(_ hash: Int?, in state: State) -> Bool {
        if let hash { return state.changedResourceHashes.contains(hash) }
        return state.appliedIndex > visibleIndex
    }
}
