internal import Synchronization

/// Divides a node's threads and memory fairly among callers, with one ``FairQueue`` per ``CostClass``. Thread-safe.
package final class AdmissionControl: Sendable {
    /// Called once, on any thread: with a turn if the entry may run, or with nil if it was dropped.
    typealias Completion = @Sendable (Turn?) -> Void

    /// Permission to run one queued entry. It ends with ``finish()``, or when this object is deallocated.
    final class Turn: Sendable {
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
    private let queues = Mutex<[CostClass: Queue]>([:])

    init(watchersMax: Int) {
        var limits = CostClass.watch.limits
        limits.waitingCount = watchersMax
        queues.withLock { [limits] in $0[.watch] = Queue(limits) }
    }

    /// Queues work for a caller.
    ///
    /// - Parameters:
    ///   - byteCount: The memory that the entry holds while it waits.
    ///   - completion: May be called before this method returns.
    /// - Returns: The entry's number, or nil if the queue has no room. In that case `completion` is never called.
    func enqueue(_ cost: CostClass, for share: CallerShare, byteCount: Int, _ completion: @escaping Completion)
        -> UInt64?
    {
        let (number, started, dropped) = queues.withLock { queues in
            let number = queues[cost, default: Queue(cost.limits)].add(
                completion, for: share, byteCount: byteCount, at: .now)
            let started = Self.startAll(in: &queues[cost, default: Queue(cost.limits)])
            return (number, started, queues[cost]?.dropExcess(newest: share) ?? [])
        }
        for entry in started { entry.item(Turn(self, cost, entry.share)) }
        for entry in dropped where entry.number != number { entry.item(nil) }
        return dropped.contains { $0.number == number } ? nil : number
    }

    /// Removes a waiting entry without calling its completion handler.
    func cancel(_ number: UInt64, _ cost: CostClass, of share: CallerShare) {
        // The entry's closure is released outside the lock.
        _ = queues.withLock { $0[cost]?.remove(number, of: share) }
    }

    /// - Returns: A turn if the caller can start immediately; otherwise nil.
    func turnWithoutWaiting(_ cost: CostClass, for share: CallerShare) -> Turn? {
        queues.withLock { $0[cost, default: Queue(cost.limits)].startNow(for: share) } ? Turn(self, cost, share) : nil
    }

    /// Drops the entries that have waited too long.
    func everySecond() {
        let dropped = queues.withLock { queues in Array(queues.keys).flatMap { queues[$0]?.dropExpired(at: .now) ?? [] }
        }
        for entry in dropped { entry.item(nil) }
    }

    private func finish(_ cost: CostClass, _ share: CallerShare) {
        let started = queues.withLock { queues in
            queues[cost]?.finish(share)
            return Self.startAll(in: &queues[cost, default: Queue(cost.limits)])
        }
        for entry in started { entry.item(Turn(self, cost, entry.share)) }
    }

    private static func startAll(in queue: inout Queue) -> [Queue.Entry] {
        var started: [Queue.Entry] = []
        while let entry = queue.startNext() { started.append(entry) }
        return started
    }
}
