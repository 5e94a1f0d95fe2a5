internal import API
package import State
import Synchronization
internal import Threads

/// Tracks which versions were read on which day, and periodically stores that as `LastAccessedDate`.
///
/// A read costs nothing here once its day is stored. The first read of a day adds one entry to a per-thread set.
/// ``flush(then:)`` merges those entries into the tracked accesses, and proposes them in a few mutations. Queries show
/// only stored dates, which every node has; a query that must show this node's latest reads flushes first.
///
/// A read may start before a mutation becomes visible and end after it, so accesses are tracked for one more flush. A
/// crash loses about a second of dates, none of which a client has seen.
///
/// Thread-safe.
package final class AccessRecorder: Component {
    /// Calls its argument when queries see every acknowledged change: ``Applier/whenEverythingIsVisible(_:)``.
    package typealias VisibilityWait = @Sendable (@escaping @Sendable () -> Void) -> Void

    /// The maximum number of tracked accesses, about 2 MiB. A read beyond the limit is not tracked, and a later read
    /// sets the date.
    static let trackedAccessesMax = 10_000

    /// The latest day on which a version was read, and how far the storing of that day has got.
    private struct TrackedAccess {
        var day: UTCDay
        var stage = Stage.waiting
    }

    private enum Stage { case waiting, proposed, visible }

    private struct Read: Hashable {
        let secret: SecretKey
        let version: AccessMark
        let day: UTCDay
    }

    private struct TrackingState {
        var accesses: [SecretKey: [AccessMark: TrackedAccess]] = [:]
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
    private let tracking = Mutex(TrackingState())
    /// Reads that have not been merged into ``tracking`` yet.
    private let newReads = PerThread<Set<Read>>([])
    /// The number of tracked accesses plus new reads. While it is zero, queries take no lock.
    private let entryCount = Atomic<Int>(0)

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
        guard entryCount.load(ordering: .relaxed) < Self.trackedAccessesMax else { return }
        let read = Read(
            secret: value.arn.secretKey, version: AccessMark(secret: value.arn.reference, version: value.versionID),
            day: day)
        newReads.withLocal { reads in
            if reads.insert(read).inserted { entryCount.add(1, ordering: .releasing) }
        }
    }

    /// Merges the new reads of all threads into the tracked accesses.
    private func mergeNewReads(into tracking: inout TrackingState) {
        var reads: [Read] = []
        newReads.forEach { reads += exchange(&$0, with: []) }
        for read in reads {
            let existingAccess = tracking.accesses[read.secret]?[read.version]
            if existingAccess != nil { entryCount.subtract(1, ordering: .relaxed) }
            if existingAccess.map({ $0.day < read.day }) ?? true {
                tracking.accesses[read.secret, default: [:]][read.version] = TrackedAccess(day: read.day)
            }
        }
    }

    private var isEmpty: Bool { entryCount.load(ordering: .acquiring) == 0 }

    /// Whether a secret has reads that are not stored yet.
    ///
    /// - Parameter name: Nil for any secret of the account.
    package func hasUnstoredReads(of name: SecretName?, in account: AccountID) -> Bool {
        guard !isEmpty else { return false }
        func isUnstored(_ versions: [AccessMark: TrackedAccess]) -> Bool {
            versions.values.contains { $0.stage != .visible }
        }
        return tracking.withLock { tracking in
            mergeNewReads(into: &tracking)
            guard let name else {
                return tracking.accesses.contains { $0.key.account == account && isUnstored($0.value) }
            }
            return tracking.accesses[SecretKey(account: account, name: name)].map(isUnstored) ?? false
        }
    }

    package func everySecond() { flush() }

    /// Proposes the accesses that are waiting to be stored.
    ///
    /// - Parameter completion: Called on any thread once the log has applied or refused all reads recorded before this
    ///   call. It must not block.
    package func flush(then completion: (@Sendable () -> Void)? = nil) {
        let batches = isEmpty ? [] : takeBatches()
        for batch in batches {
            let mutation = Mutation(
                account: batch.account, at: clock(), keyTerm: keyTerm,
                command: .recordAccess(batch.versions, day: batch.day))
            log.propose(mutation) { [self] result in
                switch result {
                case .success: whenVisible { [self] in setStage(batch, to: .visible) }
                // The proposal was refused or may be lost. The next flush proposes the accesses again, which is
                // harmless if they were applied.
                case .failure: setStage(batch, to: .waiting)
                }
                wakeWaiters { $0.inFlightBatches.remove(batch.number) }
            }
        }
        if let completion { wakeWaiters { $0.waiters.append(($0.batchCount, completion)) } }
    }

    private func wakeWaiters(after change: (inout TrackingState) -> Void) {
        let readyWaiters = tracking.withLock { tracking in
            change(&tracking)
            let completedCount = tracking.inFlightBatches.min() ?? tracking.batchCount
            let readyWaiters = tracking.waiters.prefix { $0.batchCount <= completedCount }.map(\.body)
            tracking.waiters.removeFirst(readyWaiters.count)
            return readyWaiters
        }
        for body in readyWaiters { body() }
    }

    // MARK: Batches

    /// The accesses of one account and day that go into one mutation.
    private struct Batch: Sendable {
        struct Key: Hashable {
            var account: AccountID
            var day: UTCDay
        }

        var number: Int
        var account: AccountID
        var day: UTCDay
        var versions: [AccessMark]
    }

    private func takeBatches() -> [Batch] {
        tracking.withLock { tracking in
            // Merges before dropping visible accesses, so that a read which one of them already covers is not proposed
            // again.
            mergeNewReads(into: &tracking)
            removeVisibleAccesses(&tracking)
            var waitingVersions: [Batch.Key: [AccessMark]] = [:]
            for (secret, versions) in tracking.accesses {
                for (version, access) in versions where access.stage == .waiting {
                    tracking.accesses[secret]?[version]?.stage = .proposed
                    waitingVersions[Batch.Key(account: secret.account, day: access.day), default: []].append(version)
                }
            }
            var batches: [Batch] = []
            for (key, unsortedVersions) in waitingVersions {
                // Sorted because adjacent rows share pages, so each mutation dirties fewer pages.
                let versions = unsortedVersions.sorted { $0.secret.name < $1.secret.name }
                for start in stride(from: 0, to: versions.count, by: StateLimits.accessMarksPerCommandMax) {
                    let part = Array(versions[start...].prefix(StateLimits.accessMarksPerCommandMax))
                    batches.append(
                        Batch(number: tracking.batchCount, account: key.account, day: key.day, versions: part))
                    tracking.inFlightBatches.insert(tracking.batchCount)
                    tracking.batchCount += 1
                }
            }
            return batches
        }
    }

    /// Sets the stage of a batch's accesses. Skips an access that has meanwhile advanced to a later day.
    private func setStage(_ batch: Batch, to stage: Stage) {
        tracking.withLock { tracking in
            for version in batch.versions {
                let secret = SecretKey(account: batch.account, name: version.secret.name)
                guard tracking.accesses[secret]?[version]?.day == batch.day else { continue }
                tracking.accesses[secret]?[version]?.stage = stage
            }
        }
    }

    private func removeVisibleAccesses(_ tracking: inout TrackingState) {
        for (secret, versions) in tracking.accesses {
            let remainingVersions = versions.filter { $0.value.stage != .visible }
            guard remainingVersions.count < versions.count else { continue }
            tracking.accesses[secret] = remainingVersions.isEmpty ? nil : remainingVersions
            entryCount.subtract(versions.count - remainingVersions.count, ordering: .releasing)
        }
    }
}
