internal import API
internal import Dispatch
internal import NIOCore
internal import Requests
internal import State
internal import Synchronization

/// The calls that wait at this node. Safe from any thread.
final class Watchers: Component {
    /// Longer than an election, and well below the time after which a read fails.
    private static let silentSecondsMax = 5

    private let feed: ChangeFeed
    private let log: any ReplicatedLog
    private let waiting = Mutex<[ObjectIdentifier: (watcher: Watcher, expiry: NIODeadline)]>([:])
    private let wakeUps = Atomic<Int>(0)
    /// For how many seconds the node has waited for its read barrier; 0 while it does not wait.
    private let silentSeconds = Atomic<Int>(0)
    /// A search may outlast its call, and must end before the state is closed.
    private let searches = DispatchGroup()

    init(feed: ChangeFeed, log: any ReplicatedLog) { (self.feed, self.log) = (feed, log) }

    var count: Int { waiting.withLock(\.count) }
    var wakeUpCount: Int { wakeUps.load(ordering: .relaxed) }

    func add(_ watcher: Watcher, expiring expiry: NIODeadline) { waiting.withLock { $0[ObjectIdentifier(watcher)] = (watcher, expiry) } }
    func remove(_ watcher: Watcher) { waiting.withLock { $0[ObjectIdentifier(watcher)] = nil } }
    func countWakeUp() { wakeUps.add(1, ordering: .relaxed) }

    /// Runs a search on this thread, where ``finishSearches()`` waits for it.
    func search<Value>(_ job: () -> Value) -> Value {
        searches.enter()
        defer { searches.leave() }
        return job()
    }

    func finishSearches() async { await withCheckedContinuation { continuation in searches.notify(queue: .global()) { continuation.resume() } } }

    /// A node that is cut off hears of no change. One read barrier for all watchers shows that, and sends them to another node.
    func everySecond() {
        feed.tick()
        guard count > 0 else { return }
        let soon = NIODeadline.now() + .seconds(1)
        for watcher in waiting.withLock({ $0.values.compactMap { $0.expiry < soon ? $0.watcher : nil } }) { watcher.expire() }
        let seconds = silentSeconds.add(1, ordering: .relaxed).oldValue
        if seconds >= Self.silentSecondsMax { interruptAll() }
        guard seconds == 0 else { return }
        log.readBarrier { [self] result in
            silentSeconds.store(0, ordering: .relaxed)
            if case .failure = result { interruptAll() }
        }
    }

    private func interruptAll() { for watcher in waiting.withLock({ $0.values.map(\.watcher) }) { watcher.interrupt() } }
}
