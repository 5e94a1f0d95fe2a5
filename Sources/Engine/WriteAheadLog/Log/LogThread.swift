package import Raft
internal import Synchronization
package import Telemetry
internal import Threads

/// What a ``LogThread`` has to say.
package enum LogEvent: Hashable, Sendable {
    /// Every write through this one is on disk.
    case durable(WriteSequence)
    /// Entries that were asked for are in memory.
    case fetched
    /// The entry that was asked for is damaged. The log is still alive.
    case unreadable(LogIndex)
    /// The log is dead: nothing after the last durable write is known to be there.
    case failed(LogFault)
}

/// A thread of the operating system that owns a log: it takes everything that waits, appends it, syncs once and says so. The time of
/// one sync is the window in which the next group gathers; there is no other delay.
///
/// Safe from any thread.
///
/// Sendable: `log` is touched by the thread alone from the end of `init` on; everything else is behind `changed`'s lock.
package final class LogThread<Directory: LogDirectory>: @unchecked Sendable {
    private struct BackupRead {
        let range: ClosedRange<LogIndex>
        let byteCountMax: Int
        let completion: @Sendable ([Entry]) -> Void
    }

    /// Gets nil if the thread has ended.
    package typealias Job = @Sendable (WriteAheadLog<Directory>?) -> Void

    private struct Work {
        var writes: [LogWrite] = []
        var byteCount = 0
        var compactBefore: LogIndex?
        var prefetchFrom: LogIndex?
        var backupReads: [BackupRead] = []
        var jobs: [Job] = []
        var isClosed = false

        var isEmpty: Bool { writes.isEmpty && compactBefore == nil && prefetchFrom == nil && backupReads.isEmpty && jobs.isEmpty }
    }

    /// The newest entries, for the core.
    package let tail: LogTail
    /// How long each sync took that somebody waited for.
    package let syncs = LatencyHistogram()
    private let extraSegmentCount = Atomic(0)
    /// When the thread began what it is doing, by ``Telemetry/MonotonicClock``; 0 while it waits for something to do.
    private let busySince = Atomic<UInt64>(0)
    /// Nil when the thread has ended: the files, and the lock on their directory, are free again.
    private var log: WriteAheadLog<Directory>?
    private let byteCountMax: Int
    private let report: @Sendable (LogEvent) -> Void
    private let changed = ConditionVariable()
    /// Guarded by `changed`.
    private var waiting = Work()
    private var thread: WorkerThread?

    /// Takes the log over and starts the thread. The caller keeps no hand on the log.
    ///
    /// - Parameters:
    ///   - byteCountMax: Most bytes of entries that wait; one write is always taken.
    ///   - report: Called on the thread; must not block.
    package init(_ log: WriteAheadLog<Directory>, byteCountMax: Int = 64 << 20, report: @escaping @Sendable (LogEvent) -> Void) {
        self.log = log
        self.byteCountMax = byteCountMax
        self.report = report
        tail = log.tail
        thread = WorkerThread("log") { self.run() }
    }

    // MARK: Asking

    /// Queues a write behind those before it.
    ///
    /// - Returns: False when too much is waiting, the log is dead, or the thread was closed.
    package func submit(_ write: LogWrite) -> Bool {
        let byteCount = write.entries.reduce(0) { $0 + $1.byteCount }
        return change { work in
            guard !work.isClosed, work.writes.isEmpty || work.byteCount + byteCount <= byteCountMax else { return false }
            work.writes.append(write)
            work.byteCount += byteCount
            return true
        }
    }

    /// Segments before `index` may go.
    package func compact(before index: LogIndex) {
        _ = change { work in
            work.compactBefore = index
            return true
        }
    }

    /// Retains that many segments more than the core needs.
    package func keepExtraSegments(_ count: Int) { extraSegmentCount.store(count, ordering: .relaxed) }

    /// Entries from `index` on shall be in memory; answered by ``LogEvent/fetched``.
    package func prefetch(from index: LogIndex) {
        _ = change { work in
            work.prefetchFrom = index
            return true
        }
    }

    /// Reads the first entries of a committed range, from memory or else from the disk.
    ///
    /// - Parameter completion: Called once, on any thread. Gets no entries if the log no longer has the first one, or has ended.
    package func readForBackup(_ range: ClosedRange<LogIndex>, byteCountMax: Int, completion: @escaping @Sendable ([Entry]) -> Void) {
        if let entries = tail.entries(from: range.lowerBound, through: range.upperBound, byteCountMax: byteCountMax) { return completion(entries) }
        let isQueued = change { work in
            if !work.isClosed { work.backupReads.append(BackupRead(range: range, byteCountMax: byteCountMax, completion: completion)) }
            return !work.isClosed
        }
        if !isQueued { completion([]) }
    }

    /// Runs a verification step or a repair between two groups of writes.
    package func schedule(_ job: @escaping Job) {
        let isQueued = change { work in
            if !work.isClosed { work.jobs.append(job) }
            return !work.isClosed
        }
        if !isQueued { job(nil) }
    }

    /// Makes everything queued durable, ends the thread and waits for that. Call it once, from another thread.
    package func close() {
        close(discarding: false)
        thread?.join()
    }

    private func close(discarding: Bool) {
        _ = change { work in
            if discarding {
                for read in work.backupReads { read.completion([]) }
                for job in work.jobs { job(nil) }
                work = Work()
            }
            work.isClosed = true
            return true
        }
    }

    private func change(_ body: (inout Work) -> Bool) -> Bool {
        // The thread sleeps only as long as there is nothing at all: whoever comes later need not wake it.
        let (mayWait, isTaken) = changed.withLock { (waiting.isEmpty && !waiting.isClosed, body(&waiting)) }
        if mayWait, isTaken { changed.signal() }
        return isTaken
    }

    /// How long the thread has been at one piece of work, in seconds: a disk that hangs gives no error.
    package var busySeconds: Double {
        let since = busySince.load(ordering: .relaxed)
        return since == 0 ? 0 : Double(MonotonicClock.nanoseconds &- since) / 1e9
    }

    // MARK: The thread

    private func run() {
        guard let log else { return }
        defer {
            self.log = nil
            busySince.store(0, ordering: .relaxed)
        }
        var isMarkDue = false
        do throws(LogFault) {
            while true {
                busySince.store(0, ordering: .relaxed)
                let next = take(waiting: isMarkDue ? Self.markMilliseconds : nil)
                busySince.store(MonotonicClock.nanoseconds, ordering: .relaxed)
                guard let work = next else {
                    try log.mark()
                    isMarkDue = false
                    continue
                }
                if work.isEmpty { return }
                try perform(work, on: log)
                if let fault = log.fault { throw fault }
                if !work.writes.isEmpty { isMarkDue = true }
            }
        } catch {
            close(discarding: true)
            report(.failed(error))
        }
    }

    /// How long the thread has nothing to do before it marks how far the log is synced, which costs a sync, in milliseconds.
    private static var markMilliseconds: Int { 50 }

    /// Waits for something to do; empty work ends the thread.
    ///
    /// - Returns: nil when nothing came in the time given.
    private func take(waiting milliseconds: Int?) -> Work? {
        changed.withLock {
            let isIdle = { self.waiting.isEmpty && !self.waiting.isClosed }
            if let milliseconds {
                guard changed.wait(milliseconds: milliseconds, while: isIdle) else { return nil }
            } else {
                changed.wait(while: isIdle)
            }
            defer { waiting = Work(isClosed: waiting.isClosed) }
            return waiting
        }
    }

    private func perform(_ work: Work, on log: WriteAheadLog<Directory>) throws(LogFault) {
        // After the writes, which clients wait for.
        defer {
            for read in work.backupReads {
                read.completion(log.readForBackup(from: read.range.lowerBound, through: read.range.upperBound, byteCountMax: read.byteCountMax))
            }
            for job in work.jobs { job(log) }
        }
        try log.append(work.writes)
        let began = MonotonicClock.nanoseconds
        if let sequence = try log.sync() {
            syncs.record(since: began)
            report(.durable(sequence))
        }
        if let index = work.prefetchFrom {
            report((try? log.prefetch(from: index)) == nil ? .unreadable(index) : .fetched)
        }
        if let index = work.compactBefore { try log.recycle(before: index, keeping: extraSegmentCount.load(ordering: .relaxed)) }
        // Behind everything that somebody waits for, and in good time: half a segment before it is needed.
        if !log.hasRoom { try log.prepare() }
    }
}
