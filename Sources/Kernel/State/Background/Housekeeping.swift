import Synchronization
internal import Threads

/// A thread on every node that runs small jobs once a second, such as recording last-used times.
package final class Housekeeping: Sendable {
    /// Time between two rounds, in milliseconds.
    private static let intervalMilliseconds = 1_000

    private let timer = WorkQueue<Never>(countMax: 0, byteCountMax: 0)
    private let thread = Mutex<WorkerThread?>(nil)

    /// Starts the thread.
    ///
    /// - Parameter everySecond: Called on the thread, and a last time by ``close()``; must not block.
    package init(everySecond: @escaping @Sendable () -> Void) {
        let timer = timer
        let worker = WorkerThread("housekeeping") {
            while true {
                let isClosed = timer.takeAll(waiting: Self.intervalMilliseconds).isClosed
                everySecond()
                if isClosed { return }
            }
        }
        thread.withLock { $0 = worker }
    }

    /// Runs a last round and ends the thread. Call it before the log is closed.
    package func close() {
        timer.close()
        thread.withLock { $0.take() }?.join()
    }
}
