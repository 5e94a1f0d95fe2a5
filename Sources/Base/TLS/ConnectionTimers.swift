package import NIOCore

/// Multiplexes the timers of many connections onto a single event loop timer. Confined to that loop.
///
/// An event loop cancels a timer by searching all its timers, and a connection sets and cancels up to four. With
/// thousands of idle connections, that costs more than the handshake. Here each timer stores its position in the heap.
///
/// Deadlines are on the clock of ``now(on:)``, which can omit stalls of the loop. An overloaded or paused server
/// then does not time out a client whose bytes it has yet to read.
package final class ConnectionTimers {
    /// Runs its action once, unless it is cancelled first.
    package final class Timer {
        package let deadline: NIODeadline
        /// Nil once it has fired or was cancelled.
        fileprivate var pending: (owner: ConnectionTimers, action: () -> Void)?
        fileprivate var heapIndex = 0

        fileprivate init(deadline: NIODeadline) { self.deadline = deadline }

        package func cancel() { pending?.owner.cancel(self) }
    }

    /// A binary min-heap, ordered by deadline.
    private var heap: [Timer] = []
    /// The event loop timer, never later than the earliest deadline in the heap. If the ``Timer`` with that deadline is
    /// cancelled while others remain, the event loop timer stays and fires with nothing to do.
    private var loopTimer: (deadline: NIODeadline, task: Scheduled<Void>)?
    private let stallCheckInterval: TimeAmount?
    /// The time at which the clock stops unless `loopTimer` has fired. Never earlier than that timer's deadline.
    private var nextStallCheck = NIODeadline.distantFuture
    /// How far the clock is behind the event loop's.
    private var stalledTime = TimeAmount.zero

    /// - Parameter stallCheckInterval: The most that one stall of the loop can use up of a timeout. It costs a wakeup
    ///   per interval while a timer is pending. With nil, the clock is the loop's.
    package init(stallCheckInterval: TimeAmount? = nil) { self.stallCheckInterval = stallCheckInterval }

    /// Returns the loop's time minus its stalls. It never decreases.
    package func now(on loop: any EventLoop) -> NIODeadline {
        let now = loop.now - stalledTime
        guard loopTimer != nil, now > nextStallCheck else { return now }
        stalledTime += now - nextStallCheck
        return nextStallCheck
    }

    /// - Parameter loop: The current event loop, the same in every call.
    package func schedule(at deadline: NIODeadline, on loop: any EventLoop, _ action: @escaping () -> Void) -> Timer {
        let timer = Timer(deadline: deadline)
        timer.pending = (self, action)
        heap.append(timer)
        sift(timer, from: heap.count - 1)
        arm(loop)
        return timer
    }

    private func cancel(_ timer: Timer) {
        _ = remove(timer)
        if heap.isEmpty { loopTimer.take()?.task.cancel() }
    }

    private func arm(_ loop: any EventLoop) {
        guard let earliest = heap.first?.deadline, earliest < loopTimer?.deadline ?? .distantFuture else { return }
        if loopTimer == nil, let stallCheckInterval { nextStallCheck = now(on: loop) + stallCheckInterval }
        let deadline = min(earliest, nextStallCheck)
        loopTimer?.task.cancel()
        let task = loop.assumeIsolated().scheduleTask(deadline: deadline + stalledTime) {
            self.fire(loop, for: deadline)
        }
        loopTimer = (deadline, task)
    }

    private func fire(_ loop: any EventLoop, for deadline: NIODeadline) {
        let now = now(on: loop)
        // The loop still runs a cancelled task that it has already dequeued. In that case, keep the task that replaced
        // it.
        if loopTimer?.deadline == deadline { loopTimer = nil }
        while let timer = heap.first, timer.deadline <= now { remove(timer)?() }
        arm(loop)
    }

    /// - Returns: The timer's action.
    private func remove(_ timer: Timer) -> (() -> Void)? {
        let last = heap.removeLast()
        if last !== timer { sift(last, from: timer.heapIndex) }
        return timer.pending.take()?.action
    }

    /// Sifts `timer` up or down from the vacant position `start` to restore the heap order.
    private func sift(_ timer: Timer, from start: Int) {
        var vacantIndex = start
        func fill(with other: Timer) {
            heap[vacantIndex] = other
            swap(&vacantIndex, &other.heapIndex)
        }
        while vacantIndex > 0, timer.deadline < heap[(vacantIndex - 1) / 2].deadline {
            fill(with: heap[(vacantIndex - 1) / 2])
        }
        while 2 * vacantIndex + 1 < heap.count {
            let left = heap[2 * vacantIndex + 1]
            let right = heap[min(2 * vacantIndex + 2, heap.count - 1)]
            let earlier = right.deadline < left.deadline ? right : left
            guard earlier.deadline < timer.deadline else { break }
            fill(with: earlier)
        }
        fill(with: timer)
    }
}

@available(*, unavailable)
extension ConnectionTimers: Sendable {}

@available(*, unavailable)
extension ConnectionTimers.Timer: Sendable {}
