internal import API
package import State
import Synchronization
internal import Threads

/// Tracks which versions were read on which day, and periodically stores that as `LastAccessedDate`.
///
/// A read costs nothing here once its day is stored. The first read of a day adds one entry to a per-thread set.
/// ``flush(then:)`` turns those entries into marks, and proposes them in a few mutations. Queries show only stored
/// dates, which every node has; a query that must show this node's latest reads flushes first.
///
/// A read may start before a mutation becomes visible and end after it, so marks are kept for one more flush. A crash
/// loses about a second of dates, none of which a client has seen.
///
/// Thread-safe.
package final class AccessRecorder: Component {
    /// Calls its argument when queries see every acknowledged change: ``Applier/whenEverythingIsVisible(_:)``.
    package typealias VisibilityWait = @Sendable (@escaping @Sendable () -> Void) -> Void

    /// The maximum number of marks, about 2 MiB. A read beyond the limit is not tracked, and a later read sets the
    /// date.
    static let marksMax = 10_000

    private struct Mark {
        var day: UTCDay
        var stage = Stage.waiting
    }

    private enum Stage { case waiting, proposed, visible }

    private struct Read: Hashable {
        let secret: SecretKey
        let version: AccessMark
        let day: UTCDay
    }

    private struct Marks {
        var days: [SecretKey: [AccessMark: Mark]] = [:]
        /// Batches are numbered as they are proposed.
        var batchCount = 0
        var inFlightBatches: Set<Int> = []
        /// Each waiter waits for the results of the first `batchCount` batches.
        var waiters: [(batchCount: Int, body: @Sendable () -> Void)] = []
    }

    private let log: any ReplicatedLog
    private let keyTerm: UInt32
    private let clock: @Sendable () -> Timestamp
    private let whenVisible: VisibilityWait
    private let marks = Mutex(Marks())
    /// Reads that have not been merged into ``marks`` yet.
    private let newReads = PerThread<Set<Read>>([])
    /// The number of marks plus new reads. While it is zero, queries take no lock.
    private let count = Atomic<Int>(0)

    /// - Parameters:
    ///   - keyTerm: The term that mutations are sealed under: ``Keyring/currentTerm``.
    ///   - clock: The wall clock.
    package init(
        log: any ReplicatedLog, keyTerm: UInt32, clock: @escaping @Sendable () -> Timestamp,
        whenVisible: @escaping VisibilityWait
    ) {
        self.log = log
        self.keyTerm = keyTerm
        self.clock = clock
        self.whenVisible = whenVisible
    }

    /// Records that a value was read.
    package func record(_ value: StoredVersion, at time: Timestamp) {
        let day = time.day
        if let secretDay = value.secretLastAccessedDay, let versionDay = value.versionLastAccessedDay, secretDay >= day,
            versionDay >= day
        {
            return
        }
        guard count.load(ordering: .relaxed) < Self.marksMax else { return }
        let read = Read(
            secret: value.arn.secretKey, version: AccessMark(secret: value.arn.reference, version: value.versionID),
            day: day)
        newReads.withLocal { reads in
            if reads.insert(read).inserted { count.add(1, ordering: .releasing) }
        }
    }

    /// Turns the new reads of all threads into marks.
    private func gather(into marks: inout Marks) {
        var reads: [Read] = []
        newReads.forEach { reads += exchange(&$0, with: []) }
        for read in reads {
            let known = marks.days[read.secret]?[read.version]
            if known != nil { count.subtract(1, ordering: .relaxed) }
            if known.map({ $0.day < read.day }) ?? true {
                marks.days[read.secret, default: [:]][read.version] = Mark(day: read.day)
            }
        }
    }

    private var isEmpty: Bool { count.load(ordering: .acquiring) == 0 }

    /// Whether a secret has reads that are not stored yet.
    ///
    /// - Parameter name: Nil for any secret of the account.
    package func hasUnstoredReads(of name: SecretName?, in account: AccountID) -> Bool {
        guard !isEmpty else { return false }
        func isUnstored(_ versions: [AccessMark: Mark]) -> Bool { versions.values.contains { $0.stage != .visible } }
        return marks.withLock { marks in
            gather(into: &marks)
            guard let name else { return marks.days.contains { $0.key.account == account && isUnstored($0.value) } }
            return marks.days[SecretKey(account: account, name: name)].map(isUnstored) ?? false
        }
    }

    package func everySecond() { flush() }

    /// Proposes the accumulated marks.
    ///
    /// - Parameter completion: Called on any thread once the log has applied or refused all reads recorded before this
    ///   call. It must not block.
    package func flush(then completion: (@Sendable () -> Void)? = nil) {
        let batches = isEmpty ? [] : takeBatches()
        for batch in batches {
            let mutation = Mutation(
                account: batch.account, at: clock(), keyTerm: keyTerm,
                command: .recordAccess(batch.marks, day: batch.day))
            log.propose(mutation) { [self] result in
                switch result {
                case .success: whenVisible { [self] in setStage(batch, to: .visible) }
                // The proposal was refused or may be lost. The next flush proposes the marks again, which is harmless
                // if they were applied.
                case .failure: setStage(batch, to: .waiting)
                }
                wakeWaiters { $0.inFlightBatches.remove(batch.number) }
            }
        }
        if let completion { wakeWaiters { $0.waiters.append(($0.batchCount, completion)) } }
    }

    private func wakeWaiters(after change: (inout Marks) -> Void) {
        let ready = marks.withLock { marks in
            change(&marks)
            let completedCount = marks.inFlightBatches.min() ?? marks.batchCount
            let ready = marks.waiters.prefix { $0.batchCount <= completedCount }.map(\.body)
            marks.waiters.removeFirst(ready.count)
            return ready
        }
        for body in ready { body() }
    }

    // MARK: Batches

    /// The marks of one account and day that go into one mutation.
    private struct Batch: Sendable {
        struct Key: Hashable {
            var account: AccountID
            var day: UTCDay
        }

        var number: Int
        var account: AccountID
        var day: UTCDay
        var marks: [AccessMark]
    }

    private func takeBatches() -> [Batch] {
        marks.withLock { marks in
            // Gathers before dropping visible marks, so that a read which a mark already covers is not proposed again.
            gather(into: &marks)
            removeVisibleMarks(&marks)
            var waiting: [Batch.Key: [AccessMark]] = [:]
            for (secret, versions) in marks.days {
                for (version, mark) in versions where mark.stage == .waiting {
                    marks.days[secret]?[version]?.stage = .proposed
                    waiting[Batch.Key(account: secret.account, day: mark.day), default: []].append(version)
                }
            }
            var batches: [Batch] = []
            for (key, unsorted) in waiting {
                // Sorted because adjacent rows share pages, so each mutation dirties fewer pages.
                let versions = unsorted.sorted { $0.secret.name < $1.secret.name }
                for start in stride(from: 0, to: versions.count, by: StateLimits.accessMarksPerCommandMax) {
                    let part = Array(versions[start...].prefix(StateLimits.accessMarksPerCommandMax))
                    batches.append(Batch(number: marks.batchCount, account: key.account, day: key.day, marks: part))
                    marks.inFlightBatches.insert(marks.batchCount)
                    marks.batchCount += 1
                }
            }
            return batches
        }
    }

    /// Sets the stage of a batch's marks. Skips a mark that has meanwhile advanced to a later day.
    private func setStage(_ batch: Batch, to stage: Stage) {
        marks.withLock { marks in
            for mark in batch.marks {
                let secret = SecretKey(account: batch.account, name: mark.secret.name)
                guard marks.days[secret]?[mark]?.day == batch.day else { continue }
                marks.days[secret]?[mark]?.stage = stage
            }
        }
    }

    private func removeVisibleMarks(_ marks: inout Marks) {
        for (secret, versions) in marks.days {
            let others = versions.filter { $0.value.stage != .visible }
            guard others.count < versions.count else { continue }
            marks.days[secret] = others.isEmpty ? nil : others
            count.subtract(versions.count - others.count, ordering: .releasing)
        }
    }
}
