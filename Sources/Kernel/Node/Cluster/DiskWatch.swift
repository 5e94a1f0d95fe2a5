internal import Logging
internal import Synchronization
internal import Threads

/// Notices a disk that hangs. It gives no error, and whoever touches it hangs too, the node's event loop included: so this looks on from
/// outside and touches nothing.
struct DiskWatch {
    enum Event: Equatable {
        case hangs, worksAgain
    }

    /// How long a disk may take, in seconds.
    static let silenceMax = 5.0
    private var looks = 0

    /// Call it once a second.
    ///
    /// - Parameter silence: How long the node has waited, in seconds.
    /// - Returns: What has changed. A process that was stopped for a while finds a long silence once, which means nothing.
    mutating func look(silence: Double) -> Event? {
        let wasHung = looks >= 2
        looks = silence > Self.silenceMax ? looks + 1 : 0
        if looks == 2 { return .hangs }
        return wasHung && looks == 0 ? .worksAgain : nil
    }

    /// Looks from a thread of its own: the few threads that tasks share may all hang in the state.
    ///
    /// - Parameter latest: Where the thread notes whether the disk is slow or hangs.
    /// - Returns: What ends it.
    static func start(watching node: Node, into latest: LatestView, _ logger: Logger) -> @Sendable () -> Void {
        let end = WorkQueue<Never>(countMax: 0, byteCountMax: 0)
        let thread = Mutex<WorkerThread?>(WorkerThread("disk watch") { run(until: end, node, latest, logger) })
        return {
            end.close()
            thread.withLock { $0.take() }?.join()
        }
    }

    private static func run(until end: WorkQueue<Never>, _ node: Node, _ latest: LatestView, _ logger: Logger) {
        var watch = DiskWatch()
        var slowWrites = SlowWrites()
        while !end.takeAll(waiting: 1_000).isClosed {
            let writeSeconds = node.diskSilence
            slowWrites.sample(writeSeconds)
            latest.isDiskSlow.store(slowWrites.isDiskSlow, ordering: .relaxed)
            guard let event = watch.look(silence: max(writeSeconds, latest.secondsSinceBeat)) else { continue }
            latest.isDiskHanging.store(event == .hangs, ordering: .relaxed)
            switch event {
            case .hangs: logger.error("the disk hangs; this node serves no clients until the disk works again")
            case .worksAgain: logger.notice("the disk works again")
            }
        }
    }
}
