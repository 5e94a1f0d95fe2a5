package import HTTPServer
internal import Synchronization

/// Divides a node's threads and memory fairly among callers, with one ``FairQueue`` per ``CostClass``. Thread-safe.
package final class AdmissionControl: Sendable {
    /// Called once, on any thread: with a slot if the entry may run, or with nil if it was dropped.
    typealias Completion = @Sendable (Slot?) -> Void

    /// One unit of a queue's concurrency limit, held while an entry runs. It is freed by ``finish()``, or when this
    /// object is deallocated.
    final class Slot: Sendable {
        private let admission: AdmissionControl
        private let cost: CostClass
        private let share: CallerShare
        private let isFinished = Atomic(false)

        fileprivate init(_ admission: AdmissionControl, _ cost: CostClass, _ share: CallerShare) {
            self.admission = admission
            self.cost = cost
            self.share = share
        }

        deinit { finish() }

        func finish() {
            guard !isFinished.exchange(true, ordering: .relaxed) else { return }
            admission.finish(cost, share)
        }
    }

    private typealias Queue = FairQueue<Completion>

    package let throttledCallers = ThrottledCallers()
    /// Counts running calls and unsent responses, of every cost class.
    package let memory = MemoryBudget.shared
    private let queues = Mutex<[CostClass: Queue]>([:])

    init(watchersMax: Int) {
        var limits = CostClass.watch.limits
        limits.waitingCountMax = watchersMax
        queues.withLock { [limits] in $0[.watch] = Queue(limits) }
    }

    /// Queues work for a caller.
    ///
    /// - Parameters:
    ///   - byteCount: The memory that the entry holds while it waits.
    ///   - completion: May be called before this method returns.
    /// - Returns: The entry's ID, or nil if the queue has no room. In that case `completion` is never called.
    func enqueue(_ cost: CostClass, for share: CallerShare, byteCount: Int, _ completion: @escaping Completion)
        -> UInt64?
    {
        let (entryID, started, dropped) = queues.withLock { queues in
            let entryID = queues[cost, default: Queue(cost.limits)].add(
                completion, for: share, byteCount: byteCount, at: .now)
            let started = Self.startAll(in: &queues[cost, default: Queue(cost.limits)])
            return (entryID, started, queues[cost]?.dropExcess(newest: share) ?? [])
        }
        for entry in started { entry.item(Slot(self, cost, entry.share)) }
        for entry in dropped where entry.id != entryID { entry.item(nil) }
        return dropped.contains { $0.id == entryID } ? nil : entryID
    }

    /// Removes a waiting entry without calling its completion handler.
    func cancel(_ entryID: UInt64, _ cost: CostClass, of share: CallerShare) {
        // The entry's closure is released outside the lock.
        _ = queues.withLock { $0[cost]?.remove(entryID, of: share) }
    }

    /// - Returns: A slot if the caller can start immediately; otherwise nil.
    func tryAcquireSlot(_ cost: CostClass, for share: CallerShare) -> Slot? {
        queues.withLock { $0[cost, default: Queue(cost.limits)].startNow(for: share) } ? Slot(self, cost, share) : nil
    }

    /// Drops the entries that have waited too long. Call it once a second.
    func dropExpiredEntries() {
        let dropped = queues.withLock { queues in Array(queues.keys).flatMap { queues[$0]?.dropExpired(at: .now) ?? [] }
        }
        for entry in dropped { entry.item(nil) }
    }

    private func finish(_ cost: CostClass, _ share: CallerShare) {
        let started = queues.withLock { queues in
            queues[cost]?.finish(share)
            return Self.startAll(in: &queues[cost, default: Queue(cost.limits)])
        }
        for entry in started { entry.item(Slot(self, cost, entry.share)) }
    }

    private static func startAll(in queue: inout Queue) -> [Queue.Entry] {
        var started: [Queue.Entry] = []
        while let entry = queue.startNext() { started.append(entry) }
        return started
    }
}
