internal import API
internal import Dispatch
internal import NIOCore
internal import Requests
internal import State
internal import Synchronization

/// Tracks the watch calls that are waiting on this node. Thread-safe.
final class WatcherRegistry: Component {
    /// How long the read barrier may stall before all watchers are interrupted: longer than an election, and well below
    /// the read timeout.
    private static let barrierWaitSecondsMax = 5

    let keyRights = KeyRights()
    private let feed: ChangeFeed
    private let log: any ReplicatedLog
    private let watchers = Mutex<[ObjectIdentifier: (watcher: Watcher, expiry: NIODeadline)]>([:])
    private let wakeUps = Atomic<Int>(0)
    /// How many seconds the node has been waiting for its read barrier; 0 if it is not waiting.
    private let barrierWaitSeconds = Atomic<Int>(0)
    /// The watchers' rights have been checked against the accounts as of this log index.
    private let rightsCheckIndex = Atomic<UInt64>(0)
    /// Tracks running searches. A search may outlast its call, and must finish before the state is closed.
    private let searches = DispatchGroup()

    init(feed: ChangeFeed, log: any ReplicatedLog) {
        self.feed = feed
        self.log = log
    }

    var count: Int { watchers.withLock(\.count) }
    var wakeUpCount: Int { wakeUps.load(ordering: .relaxed) }

    func add(_ watcher: Watcher, expiring expiry: NIODeadline) {
        watchers.withLock { $0[ObjectIdentifier(watcher)] = (watcher, expiry) }
    }
    func remove(_ watcher: Watcher) { watchers.withLock { $0[ObjectIdentifier(watcher)] = nil } }
    func countWakeUp() { wakeUps.add(1, ordering: .relaxed) }

    /// Runs a search on the current thread and registers it, so that ``finishSearches()`` waits for it.
    func trackSearch<Value>(_ job: () -> Value) -> Value {
        searches.enter()
        defer { searches.leave() }
        return job()
    }

    func finishSearches() async {
        await withCheckedContinuation { continuation in searches.notify(queue: .global()) { continuation.resume() } }
    }

    /// Expires long waits and checks that the node is still in contact. A partitioned node sees no changes; one read
    /// barrier for all watchers detects that, and interrupts them so that clients move to another node.
    func everySecond() {
        feed.tick()
        guard count > 0 else { return }
        checkRights()
        let nextTick = NIODeadline.now() + .seconds(1)
        for watcher in watchers.withLock({ $0.values.compactMap { $0.expiry < nextTick ? $0.watcher : nil } }) {
            watcher.expire()
        }
        let waitedSeconds = barrierWaitSeconds.add(1, ordering: .relaxed).oldValue
        if waitedSeconds >= Self.barrierWaitSecondsMax { interruptAll() }
        guard waitedSeconds == 0 else { return }
        log.readBarrier { [self] result in
            barrierWaitSeconds.store(0, ordering: .relaxed)
            if case .failure = result { interruptAll() }
        }
    }

    /// Runs once a second at most, however many accounts change. It reads no secret, and sends nothing to a caller
    /// whose rights are the same.
    private func checkRights() {
        guard let applier = watchers.withLock({ $0.first?.value.watcher.applier }),
            applier.accountChangeIndex > rightsCheckIndex.load(ordering: .relaxed)
        else { return }
        rightsCheckIndex.store(applier.visibleIndex, ordering: .relaxed)
        for watcher in watchers.withLock({ $0.values.map(\.watcher) }) { watcher.checkRights() }
    }

    private func interruptAll() {
        for watcher in watchers.withLock({ $0.values.map(\.watcher) }) { watcher.interrupt() }
    }
}
