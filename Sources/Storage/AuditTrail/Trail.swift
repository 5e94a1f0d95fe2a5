package import AuditRecords
package import Crypto
package import Logging
package import NIOCore
internal import Synchronization
internal import Threads

/// One node's audit trail, a hash chain of records. A dedicated thread writes all queued records with a single sync.
///
/// Thread-safe.
package final class Trail: Sendable {
    /// How calls are handled while the trail cannot be written.
    package enum FailureMode: String, Sendable {
        case refuse
        case keepServing = "continue"
    }

    private struct Waiter {
        let eventLoop: ObjectIdentifier
        let promise: EventLoopPromise<Bool>
    }

    private struct State {
        var head: ChainHead
        var records = QueuedRecords()
        var earlyAnswers = EarlyAnswers()
        /// At least one waiter for each event loop that waits for records in `records`.
        var waiters: [Waiter] = []
        /// The waiters whose records are being written.
        var inFlightWaiters: [Waiter] = []
        /// The number of ``checkForStall()`` calls during the current write; nil if no write is in progress.
        var stallTicks: Int?
        /// The reason that the trail cannot be written, if any.
        var failure: String?
        /// The number of records that were not written, and how many of those an `AuditGap` record has since reported.
        var missedCount = 0
        var reportedCount = 0
    }

    /// The write timeout, counted in calls of ``checkForStall()``.
    private static let stallTicksMax = 5
    /// How long the records of concurrent, already answered writes wait for more records to share their sync.
    private static let batchingMilliseconds = 25
    private static let pendingRecordsMax = 10_000
    /// A record must fit into a file, and into a message between nodes.
    static let recordByteCountMax = 512 << 10

    package let failureMode: FailureMode
    package let receipts = Receipts()
    /// Code that creates records checks this first. ``append(_:on:)`` does not, so a call that began before auditing
    /// was switched off is still recorded.
    package let recording: RecordingState
    package let damage = KnownDamage()
    /// The record count and the time when this process started.
    package let atStartup: (count: UInt64, time: Int64)

    let directory: TrailDirectory
    let clock: @Sendable () -> Int64
    /// Held while files are deleted, and by readers that must not see files disappear without also seeing the deletion
    /// record.
    let deletionLock = Mutex(())

    private let logger: Logger
    private let state: Mutex<State>
    /// Mirrors `state.failure != nil` outside the lock, since every call checks it.
    private let hasFailure = Atomic(false)
    private let wakeup = WorkQueue<Never>(countMax: 0, byteCountMax: 0)
    private let thread = Mutex<WorkerThread?>(nil)

    /// Finds the end of the chain and starts the writer thread. ``close()`` stops the thread.
    ///
    /// - Parameter key: The HMAC key specific to this node's chain.
    /// - Parameter anchoredCount: The record count of the chain's anchor, the head that the replicated state records.
    /// - Parameter clock: Returns milliseconds since 1970.
    package init(
        path: String, key: HMACKey, anchoredCount: UInt64 = 0, failureMode: FailureMode,
        recording: RecordingState = RecordingState(isForcedOn: true), logger: Logger,
        clock: @escaping @Sendable () -> Int64
    ) throws {
        directory = TrailDirectory(path: path, key: key)
        let (head, firstDamagedRecord) = try directory.recover(anchoredCount: anchoredCount)
        if let firstDamagedRecord {
            logger.error(
                "a record of the audit trail is damaged; run 'conclave audit verify'",
                metadata: ["record": "\(firstDamagedRecord)"])
        }
        self.failureMode = failureMode
        self.logger = logger
        self.clock = clock
        atStartup = (head.count, clock())
        self.recording = recording
        // A directory that has lost all its records has lost the marker too.
        let hasMarker = directory.hasRecoveryMarker
        let mayLackRecords = head.count > 0 ? hasMarker : recording.isOn && (anchoredCount > 0 || hasMarker)
        state = Mutex(State(head: head, earlyAnswers: EarlyAnswers(isAfterCrash: mayLackRecords)))
        if firstDamagedRecord != nil { reportDamage() }
        thread.withLock { $0 = WorkerThread("audit") { self.run() } }
    }

    /// The head of the records that are on disk.
    package var head: ChainHead { state.withLock { $0.head } }
    package var isFailing: Bool { hasFailure.load(ordering: .relaxed) }
    /// The reason that the trail cannot be written, if any.
    package var failure: String? { state.withLock { $0.failure } }
    /// Whether a call is refused if its record cannot be written. Never true while auditing is off.
    package var isStrict: Bool { failureMode == .refuse && recording.isOn }
    package var refusesCalls: Bool { isFailing && isStrict }
    /// Whether auditing is on or the trail has records. Otherwise nothing is written for the trail, either to disk or
    /// to the replicated state.
    package var isInUse: Bool { recording.isOn || head.count > 0 }
    /// Whether the trail is off and empty, and the cluster's audit switch was never set.
    package var isUnused: Bool { !isInUse && recording.appliedSwitchIndex == 0 }
    /// Whether so many calls were served without a record that the replicated state can hold no more pending records
    /// for writes.
    package var hasExceededPendingLimit: Bool {
        failureMode == .keepServing && state.withLock { $0.missedCount - $0.reportedCount > Self.pendingRecordsMax }
    }
    /// The number of records that could not be written since this process started.
    package var missedCount: Int { state.withLock { $0.missedCount } }

    /// - Returns: A future for whether the record reached the disk. The future never fails.
    package func append(_ record: AuditRecord, on eventLoop: any EventLoop) -> EventLoopFuture<Bool> {
        let (written, isFirstWaiter): (EventLoopFuture<Bool>, Bool) = state.withLock { state in
            guard state.failure == nil, record.fields.bytes.count <= Self.recordByteCountMax else {
                state.missedCount += 1
                return (eventLoop.makeSucceededFuture(false), false)
            }
            state.records.append(record)
            if let waiter = state.waiters.first(where: { $0.eventLoop == ObjectIdentifier(eventLoop) }) {
                return (waiter.promise.futureResult, false)
            }
            let promise = eventLoop.makePromise(of: Bool.self)
            state.waiters.append(Waiter(eventLoop: ObjectIdentifier(eventLoop), promise: promise))
            return (promise.futureResult, true)
        }
        // Wake the writer at the end of this loop iteration, so that the loop's other requests share the sync.
        if isFirstWaiter { eventLoop.execute { self.wakeup.nudge() } }
        return written
    }

    /// Queues the record of a write that is answered without waiting for it. The trail adds the receipt itself.
    ///
    /// - Returns: False, without queuing the record, if the trail is failing, far behind, or lacks its recovery marker.
    package func appendWithoutWaiting(_ record: AuditRecord, on eventLoop: any EventLoop) -> Bool {
        let queuedCount: Int? = state.withLock { state in
            guard state.failure == nil, state.earlyAnswers.isAccepting,
                record.fields.bytes.count <= Self.recordByteCountMax
            else { return nil }
            state.records.append(record)
            state.earlyAnswers.queued.append(record.requestID)
            return state.earlyAnswers.queued.count
        }
        if queuedCount == 1 { eventLoop.execute { self.wakeup.nudge() } }
        return queuedCount != nil
    }

    package var earlyAnswers: EarlyAnswers { state.withLock { $0.earlyAnswers } }

    /// - Parameter answers: The value of ``earlyAnswers`` when the recovery began.
    package func endRecovery(of answers: EarlyAnswers, isComplete: Bool) {
        state.withLock { $0.earlyAnswers.endRecovery(of: answers.dropped, isComplete: isComplete) }
    }

    /// Queues a batch from a ``RecordBatcher``.
    ///
    /// - Returns: False if the trail cannot be written; the caller must then complete the promise.
    func append(_ records: QueuedRecords, promising written: EventLoopPromise<Bool>) -> Bool {
        let isAccepted = state.withLock { state in
            guard state.failure == nil else {
                state.missedCount += records.count
                return false
            }
            state.records.append(contentsOf: records)
            state.waiters.append(Waiter(eventLoop: ObjectIdentifier(written.futureResult.eventLoop), promise: written))
            return true
        }
        if isAccepted { wakeup.nudge() }
        return isAccepted
    }

    /// Returns an HMAC that authenticates text stored next to the trail.
    package func signature(of text: String) -> String {
        let message = Array("signature of \(text)".utf8)
        return directory.key.authenticate(message.span.bytes).hex
    }

    /// Detects a hung disk, which reports no error by itself. Call once a second.
    package func checkForStall() {
        let isStalled = state.withLock { state in
            state.stallTicks? += 1
            return state.stallTicks == Self.stallTicksMax
        }
        if isStalled { fail("the disk does not answer") }
    }

    /// Writes the queued records and stops the writer thread.
    package func close() {
        wakeup.close()
        // Do not join a thread that may be blocked on a hung disk.
        if !isFailing { thread.withLock { $0.take() }?.join() }
        let wasWritable = failWaiters("the node stops")
        if wasWritable, !earlyAnswers.needsRecovery { directory.removeRecoveryMarker() }
    }

    // MARK: Writer thread

    private func run() {
        // Avoid preempting the event loop that wakes this thread: it has more requests to read, and those can share the
        // sync.
        WorkerThread.wakePolitely()
        var writer = ChainWriter(directory, after: head)
        var records = QueuedRecords()
        var lastFileCheck = ContinuousClock.now
        while true {
            let isClosed = wakeup.takeAll(waiting: 500).isClosed
            if .now - lastFileCheck > .milliseconds(400) {
                writer.closeFileIfStale()
                lastFileCheck = .now
            }
            // A call that starts to wait, or the close, ends this delay.
            if state.withLock({ $0.waiters.isEmpty && $0.earlyAnswers.queued.count > 1 }) {
                _ = wakeup.takeAll(waiting: Self.batchingMilliseconds)
            }
            writeQueued(&writer, &records)
            records.removeAll()
            if isClosed { return }
        }
    }

    /// - Parameter records: An empty buffer. It is swapped with the queue, and holds the dequeued records on return.
    private func writeQueued(_ writer: inout ChainWriter, _ records: inout QueuedRecords) {
        let unreportedCount: Int? = state.withLock { state in
            swap(&records, &state.records)
            swap(&state.inFlightWaiters, &state.waiters)
            state.earlyAnswers.inFlight = exchange(&state.earlyAnswers.queued, with: [])
            state.stallTicks = 0
            return state.failure != nil || state.missedCount > state.reportedCount
                ? state.missedCount - state.reportedCount : nil
        }
        if recording.isOn, !state.withLock({ $0.earlyAnswers.hasMarker }), directory.tryCreateRecoveryMarker() {
            state.withLock { $0.earlyAnswers.hasMarker = true }
        }
        let lastQueuedRecord = writer.head.count + UInt64(records.count)
        // Writing this record also tests whether the disk has recovered.
        if let unreportedCount {
            records.append(
                AuditRecord(
                    AuditFields(
                        .act, TrailAuditAction.auditGap,
                        ["count": "\(unreportedCount)", "onFailure": failureMode.rawValue]
                    )
                    .with(.failed),
                    at: clock()))
        }
        do {
            try records.withEach { try writer.write($0) }
        } catch {
            state.withLock {
                $0.head = writer.head
                $0.stallTicks = nil
                $0.missedCount = $0.missedCount + Int(lastQueuedRecord - writer.head.count)
            }
            return fail("\(error)")
        }
        let (completed, answered, wasFailing) = state.withLock { state in
            defer {
                state.inFlightWaiters = []
                state.failure = nil
            }
            hasFailure.store(false, ordering: .relaxed)
            state.head = writer.head
            state.stallTicks = nil
            state.reportedCount += unreportedCount ?? 0
            return (state.inFlightWaiters, exchange(&state.earlyAnswers.inFlight, with: []), state.failure != nil)
        }
        for waiter in completed { waiter.promise.succeed(true) }
        for request in answered { receipts.add(request) }
        if wasFailing { logger.notice("the audit trail is writable again") }
    }

    private func fail(_ reason: String) {
        guard failWaiters(reason) else { return }
        let consequence =
            isStrict ? "this node refuses calls until it can" : "calls are answered without a record, and counted"
        logger.error("the audit trail cannot be written: \(consequence)", metadata: ["error": "\(reason)"])
    }

    /// Records the failure and completes all waiters with false. Returns whether the trail was not already failing.
    private func failWaiters(_ reason: String) -> Bool {
        let (waiters, isNewFailure) = state.withLock { state in
            defer {
                state.records = QueuedRecords()
                state.waiters = []
                state.inFlightWaiters = []
                state.failure = reason
            }
            hasFailure.store(true, ordering: .relaxed)
            state.missedCount += state.records.count
            state.earlyAnswers.dropUnwritten()
            return (state.inFlightWaiters + state.waiters, state.failure == nil)
        }
        for waiter in waiters { waiter.promise.succeed(false) }
        return isNewFailure
    }
}
