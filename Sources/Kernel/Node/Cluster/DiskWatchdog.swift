internal import Logging
internal import Synchronization
internal import Threads

/// Detects a hung disk. A hung disk returns no error, and blocks every thread that touches it, including the node's
/// event loop. This watchdog therefore observes from outside, and does no I/O on the disk.
struct DiskWatchdog {
    enum Event: Equatable {
        case hangs, recovered
    }

    /// How long the disk may stall, in seconds.
    static let stallSecondsMax = 5.0
    private var consecutiveStallCount = 0

    /// Records one sample. Call it once a second.
    ///
    /// - Parameter stallSeconds: How long the node has been waiting for the disk.
    /// - Returns: The change of state, if any. A hang takes two consecutive stalled samples, because a process that was
    ///   suspended sees one long stall that means nothing.
    mutating func sample(stallSeconds: Double) -> Event? {
        let wasHung = consecutiveStallCount >= 2
        consecutiveStallCount = stallSeconds > Self.stallSecondsMax ? consecutiveStallCount + 1 : 0
        if consecutiveStallCount == 2 { return .hangs }
        return wasHung && consecutiveStallCount == 0 ? .recovered : nil
    }

    /// Starts watching on a dedicated thread, because all threads of the shared task pool may be blocked on the state.
    ///
    /// - Parameter latestView: Where the thread publishes whether the disk is slow or hung.
    /// - Returns: A closure that stops the thread.
    static func start(watching node: Node, into latestView: LatestView, _ logger: Logger) -> @Sendable () -> Void {
        let stopSignal = WorkQueue<Never>(countMax: 0, byteCountMax: 0)
        let thread = Mutex<WorkerThread?>(
            WorkerThread("disk watch") { run(until: stopSignal, node, latestView, logger) })
        return {
            stopSignal.close()
            thread.withLock { $0.take() }?.join()
        }
    }

    private static func run(
        until stopSignal: WorkQueue<Never>, _ node: Node, _ latestView: LatestView, _ logger: Logger
    ) {
        var watchdog = DiskWatchdog()
        var slowWrites = SlowWriteTracker()
        while !stopSignal.takeAll(waiting: 1_000).isClosed {
            let writeSeconds = node.diskSilence
            slowWrites.sample(writeSeconds)
            latestView.isDiskSlow.store(slowWrites.isDiskSlow, ordering: .relaxed)
            guard let event = watchdog.sample(stallSeconds: max(writeSeconds, latestView.secondsSinceTick)) else {
                continue
            }
            latestView.isDiskHanging.store(event == .hangs, ordering: .relaxed)
            switch event {
            case .hangs: logger.error("the disk hangs; this node serves no clients until the disk works again")
            case .recovered: logger.notice("the disk works again")
            }
        }
    }
}
