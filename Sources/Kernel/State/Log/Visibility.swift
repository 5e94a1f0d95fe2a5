internal import Synchronization

/// Which resources have changes that were answered but are not yet in a committed transaction, where readers would miss them.
///
/// Safe from any thread. A reader takes the lock only if its resource, or another one in the same slot, has such a change.
final class Visibility: Sendable {
    typealias Waiter = @Sendable () -> Void

    /// While somebody watches, changes are committed at least this often.
    private static let watchInterval = Duration.milliseconds(50)

    /// A power of two, and several times the entries of the largest transaction.
    private static let slotCount = 16_384

    private struct State {
        /// Hashes of the resources that have changed since the last commit. A collision costs a reader a needless wait.
        var touched: Set<Int> = []
        var appliedIndex: UInt64 = 0
        var waiters: [Waiting] = []
        /// Who waits for the next commit, whatever it brings, by the number of the watch.
        var watchers: [UInt64: Waiter] = [:]
        var nextWatch: UInt64 = 1
        /// When a commit last woke watchers.
        var watchersWokenAt: ContinuousClock.Instant?
        /// Whether a full disk keeps the next commit away.
        var isStalled = false
    }

    private struct Waiting {
        let waiter: Waiter
        /// Called in place of `waiter` when the commit may be long in coming.
        let onStall: Waiter?
    }

    private let state: Mutex<State>
    // These are written under the lock, and read without it.
    private let isBehind = Atomic<Bool>(false)
    private let visibleIndexStorage: Atomic<UInt64>
    /// By hash, the position of the newest change of any resource in the slot. Unsafe only as a pointer: it never changes, and leads to atomics.
    nonisolated(unsafe) private let slots = UnsafeMutablePointer<Atomic<UInt64>>.allocate(capacity: Visibility.slotCount)

    init(visibleIndex: UInt64) {
        state = Mutex(State(appliedIndex: visibleIndex))
        visibleIndexStorage = Atomic(visibleIndex)
        for slot in 0..<Self.slotCount { (slots + slot).initialize(to: Atomic(0)) }
    }

    deinit { slots.deinitialize(count: Self.slotCount).deallocate() }

    /// The mutation at `index` has been applied and is about to be answered.
    ///
    /// - Parameter others: Resources that it changed beside `resource`.
    func applied(_ index: UInt64, touching resource: ResourceKey?, _ others: [ResourceKey] = []) {
        state.withLock {
            $0.appliedIndex = index
            if let resource { touch(resource, in: &$0) }
            for resource in others { touch(resource, in: &$0) }
            isBehind.store(true, ordering: .sequentiallyConsistent)
        }
    }

    private func touch(_ resource: ResourceKey, in state: inout State) {
        let hash = resource.hashValue
        state.touched.insert(hash)
        slots[hash & (Self.slotCount - 1)].store(state.appliedIndex, ordering: .sequentiallyConsistent)
    }

    /// Everything applied so far is in a committed transaction now.
    func committed() {
        let ready = state.withLock { state in
            visibleIndexStorage.store(state.appliedIndex, ordering: .sequentiallyConsistent)
            state.touched.removeAll(keepingCapacity: state.touched.count < Self.slotCount)
            isBehind.store(false, ordering: .sequentiallyConsistent)
            state.isStalled = false
            if !state.watchers.isEmpty { state.watchersWokenAt = .now }
            return (waiters: exchange(&state.waiters, with: []), watchers: exchange(&state.watchers, with: [:]))
        }
        for waiting in ready.waiters { waiting.waiter() }
        for watcher in ready.watchers.values { watcher() }
    }

    /// The next commit waits for space on the disk: whoever does not want to wait for that is told.
    func stalled() {
        let impatient = state.withLock { state in
            state.isStalled = true
            defer { state.waiters.removeAll { $0.onStall != nil } }
            return state.waiters.compactMap(\.onStall)
        }
        for onStall in impatient { onStall() }
    }

    /// Position up to which readers see everything.
    var visibleIndex: UInt64 { visibleIndexStorage.load(ordering: .sequentiallyConsistent) }

    /// Whether a reader waits for a commit, or a watcher has waited long enough.
    var isCommitWanted: Bool {
        state.withLock { state in
            !state.waiters.isEmpty || !state.watchers.isEmpty && state.watchersWokenAt.map { $0 + Self.watchInterval <= .now } ?? true
        }
    }

    /// Keeps `watcher` until the next commit.
    ///
    /// - Returns: The number of the watch; nil, and nothing is kept, if readers see more than `index` already.
    func watch(beyond index: UInt64, _ watcher: @escaping Waiter) -> UInt64? {
        state.withLock { state in
            guard visibleIndex <= index else { return nil }
            defer { state.nextWatch += 1 }
            state.watchers[state.nextWatch] = watcher
            return state.nextWatch
        }
    }

    func cancel(watch number: UInt64) { _ = state.withLock { $0.watchers.removeValue(forKey: number) } }

    /// Whether a transaction that starts now shows every answered change of `resource`; of everything, if `nil`.
    func isVisible(_ resource: ResourceKey?) -> Bool {
        guard isBehind.load(ordering: .sequentiallyConsistent) else { return true }
        let hash = resource?.hashValue
        if let hash, slots[hash & (Self.slotCount - 1)].load(ordering: .sequentiallyConsistent) <= visibleIndex { return true }
        return state.withLock { !isPending(hash, in: $0) }
    }

    enum Wait { case notNeeded, begun, stalled }

    /// Keeps `waiter` until the next commit if a change of `resource` is not visible yet.
    ///
    /// - Parameter onStall: Called in its place if the disk fills up meanwhile; when it is full already, neither is kept.
    func wait(for resource: ResourceKey?, _ waiter: @escaping Waiter, onStall: Waiter? = nil) -> Wait {
        state.withLock { state in
            guard isPending(resource?.hashValue, in: state) else { return .notNeeded }
            guard !state.isStalled || onStall == nil else { return .stalled }
            state.waiters.append(Waiting(waiter: waiter, onStall: onStall))
            return .begun
        }
    }

    /// The same if the entry at `index` is not visible yet.
    func wait(through index: UInt64, _ waiter: @escaping Waiter, onStall: @escaping Waiter) -> Wait {
        state.withLock { state in
            guard visibleIndex < index else { return .notNeeded }
            guard !state.isStalled else { return .stalled }
            state.waiters.append(Waiting(waiter: waiter, onStall: onStall))
            return .begun
        }
    }

    /// - Parameter hash: Of a resource; nil for any change.
    private func isPending(_ hash: Int?, in state: State) -> Bool {
        if let hash { return state.touched.contains(hash) }
        return state.appliedIndex > visibleIndex
    }
}
