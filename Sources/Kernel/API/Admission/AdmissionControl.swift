internal import Synchronization

/// Shares a node's threads and memory among callers, with one ``FairQueue`` for each ``CostClass``. Safe from any thread.
package final class AdmissionControl: Sendable {
    /// Called once, on any thread: with a turn, or with nil for an entry that was dropped.
    typealias Resolution = @Sendable (Turn?) -> Void

    /// The permission to run. It ends with ``finish()``, or when it is released.
    final class Turn: Sendable {
        private let admission: AdmissionControl
        private let cost: CostClass
        private let share: Share
        private let isFinished = Atomic(false)

        fileprivate init(_ admission: AdmissionControl, _ cost: CostClass, _ share: Share) {
            (self.admission, self.cost, self.share) = (admission, cost, share)
        }

        deinit { finish() }

        func finish() {
            guard !isFinished.exchange(true, ordering: .relaxed) else { return }
            admission.finish(cost, share)
        }
    }

    private typealias Queue = FairQueue<Resolution>

    package let throttled = ThrottledCallers()
    private let queues = Mutex<[CostClass: Queue]>([:])

    init(watchersMax: Int) {
        var limits = CostClass.watch.limits
        limits.waitingCount = watchersMax
        queues.withLock { [limits] in $0[.watch] = Queue(limits) }
    }

    /// - Parameters:
    ///   - byteCount: The memory that the entry holds while it waits.
    ///   - resolve: May be called before this returns.
    /// - Returns: The entry's number; nil if there is no room for it, and then `resolve` is never called.
    func enqueue(_ cost: CostClass, for share: Share, byteCount: Int, _ resolve: @escaping Resolution) -> UInt64? {
        let (number, started, dropped) = queues.withLock { queues in
            let number = queues[cost, default: Queue(cost.limits)].add(resolve, for: share, byteCount: byteCount, at: .now)
            let started = Self.startAll(in: &queues[cost, default: Queue(cost.limits)])
            return (number, started, queues[cost]?.dropExcess(newest: share) ?? [])
        }
        for entry in started { entry.item(Turn(self, cost, entry.share)) }
        for entry in dropped where entry.number != number { entry.item(nil) }
        return dropped.contains { $0.number == number } ? nil : number
    }

    /// Removes a waiting entry without resolving it.
    func cancel(_ number: UInt64, _ cost: CostClass, of share: Share) {
        // The entry's closure is released outside the lock.
        _ = queues.withLock { $0[cost]?.remove(number, of: share) }
    }

    /// - Returns: Nil if the share would have to wait.
    func turnWithoutWaiting(_ cost: CostClass, for share: Share) -> Turn? {
        queues.withLock { $0[cost, default: Queue(cost.limits)].startNow(for: share) } ? Turn(self, cost, share) : nil
    }

    /// Drops the entries that have waited too long.
    func everySecond() {
        let dropped = queues.withLock { queues in Array(queues.keys).flatMap { queues[$0]?.dropExpired(at: .now) ?? [] } }
        for entry in dropped { entry.item(nil) }
    }

    private func finish(_ cost: CostClass, _ share: Share) {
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
