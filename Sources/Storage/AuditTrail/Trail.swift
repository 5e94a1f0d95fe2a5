package import AuditRecords
package import Crypto
package import Logging
package import NIOCore
internal import Synchronization
internal import Threads

/// One node's chain of records. A thread of its own writes all that wait, with one sync.
///
/// Safe from any thread.
package final class Trail: Sendable {
    /// What becomes of calls while the trail cannot be written.
    package enum FailureMode: String, Sendable {
        case refuse
        case carryOn = "continue"
    }

    private struct Waiter {
        let eventLoop: ObjectIdentifier
        let promise: EventLoopPromise<Bool>
    }

    private struct State {
        var head: ChainHead
        var records = WaitingRecords()
        /// At least one for each event loop that has records among them.
        var waiters: [Waiter] = []
        /// Those whose records are being written.
        var served: [Waiter] = []
        /// How often ``watch()`` has found that write under way; nil while there is none.
        var looks: Int?
        /// Why nothing can be written.
        var failure: String?
        /// Records that were not written, and how many of them a later record tells of.
        var missedCount = 0
        var admittedCount = 0
    }

    /// How long the disk may take, in calls of ``watch()``.
    private static let looksMax = 5
    private static let owedMax = 10_000
    /// A record must fit into a file, and into a message between nodes.
    static let recordByteCountMax = 512 << 10

    package let failureMode: FailureMode
    package let receipts = Receipts()
    /// Those who make records ask it. ``append(_:on:)`` does not: what was begun before a stop is still written.
    package let recording: Recording
    package let damage = KnownDamage()
    /// How many records there were when this process began, and when that was.
    package let opening: (count: UInt64, time: Int64)

    let directory: TrailDirectory
    let clock: @Sendable () -> Int64
    /// Held while files are deleted, and by who must not find them gone without the record that says so.
    let deletion = Mutex(())

    private let logger: Logger
    private let state: Mutex<State>
    /// Whether the state has a failure. Each call asks, so it is kept beside the lock.
    private let hasFailure = Atomic(false)
    private let bell = WorkQueue<Never>(countMax: 0, byteCountMax: 0)
    private let thread = Mutex<WorkerThread?>(nil)

    /// Finds the end of the chain, and starts the thread. ``close()`` ends it.
    ///
    /// - Parameters:
    ///   - key: Of this node's chain alone.
    ///   - anchored: How many of its records the cluster knows of.
    ///   - clock: Milliseconds since 1970.
    package init(
        path: String, key: HMACKey, anchored: UInt64 = 0, failureMode: FailureMode, recording: Recording = Recording(isFixed: true), logger: Logger,
        clock: @escaping @Sendable () -> Int64
    ) throws {
        directory = TrailDirectory(path: path, key: key)
        let (head, damaged) = try directory.recover(anchored: anchored)
        if let damaged {
            logger.error("a record of the audit trail is damaged; run 'conclave audit verify'", metadata: ["record": "\(damaged)"])
        }
        (self.failureMode, self.logger, self.clock, opening) = (failureMode, logger, clock, (head.count, clock()))
        self.recording = recording
        state = Mutex(State(head: head))
        if damaged != nil { noteDamage() }
        thread.withLock { $0 = WorkerThread("audit") { self.run() } }
    }

    /// Of what is on disk.
    package var head: ChainHead { state.withLock { $0.head } }
    package var isFailing: Bool { hasFailure.load(ordering: .relaxed) }
    /// Why nothing can be written.
    package var failure: String? { state.withLock { $0.failure } }
    /// Whether a call without a record gets no answer. A trail that is off never costs a caller the answer.
    package var isStrict: Bool { failureMode == .refuse && recording.isOn }
    package var refusesCalls: Bool { isFailing && isStrict }
    /// Whether it is on or has records. Otherwise nothing is written for it, neither to the disk nor to the state.
    package var isInUse: Bool { recording.isOn || head.count > 0 }
    /// Whether it has no records, in a cluster whose switch was never set.
    package var isUnused: Bool { !isInUse && recording.followedIndex == 0 }
    /// Whether calls have gone on without records for so long that the state cannot keep those of writes any more.
    package var isGivenUp: Bool { failureMode == .carryOn && state.withLock { $0.missedCount - $0.admittedCount > Self.owedMax } }
    /// Since this process began.
    package var missedCount: Int { state.withLock { $0.missedCount } }

    /// - Returns: Whether the record is on disk. It never fails.
    package func append(_ record: AuditRecord, on eventLoop: any EventLoop) -> EventLoopFuture<Bool> {
        let (written, isFirst): (EventLoopFuture<Bool>, Bool) = state.withLock { state in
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
        // When the loop's turn is over, so that its other requests share the sync.
        if isFirst { eventLoop.execute { self.bell.nudge() } }
        return written
    }

    /// For a ``RecordBatcher``.
    ///
    /// - Returns: False if nothing can be written; the promise is then the caller's to keep.
    func append(_ records: WaitingRecords, promising written: EventLoopPromise<Bool>) -> Bool {
        let isTaken = state.withLock { state in
            guard state.failure == nil else {
                state.missedCount += records.count
                return false
            }
            state.records.append(contentsOf: records)
            state.waiters.append(Waiter(eventLoop: ObjectIdentifier(written.futureResult.eventLoop), promise: written))
            return true
        }
        if isTaken { bell.nudge() }
        return isTaken
    }

    /// A keyed hash for a note beside the trail.
    package func signature(of text: String) -> String {
        let message = Array("signature of \(text)".utf8)
        return directory.key.authenticate(message.span.bytes).hex
    }

    /// Call it once a second: a disk that hangs gives no error.
    package func watch() {
        let hangs = state.withLock { state in
            state.looks? += 1
            return state.looks == Self.looksMax
        }
        if hangs { fail("the disk does not answer") }
    }

    /// Writes what waits, and ends the thread.
    package func close() {
        bell.close()
        // A disk that hangs keeps the thread.
        if !isFailing { thread.withLock { $0.take() }?.join() }
        _ = giveUp("the node stops")
    }

    // MARK: The thread

    private func run() {
        // An event loop that wakes it has more requests to read, and those can share the sync.
        WorkerThread.wakePolitely()
        var writer = ChainWriter(directory, after: head)
        var records = WaitingRecords()
        var lookedAt = ContinuousClock.now
        while true {
            let isClosed = bell.takeAll(waiting: 500).isClosed
            if .now - lookedAt > .milliseconds(400) {
                writer.look()
                lookedAt = .now
            }
            writeWaiting(&writer, &records)
            records.removeAll()
            if isClosed { return }
        }
    }

    /// - Parameter records: Empty. It takes the place of those that wait, which come back in it.
    private func writeWaiting(_ writer: inout ChainWriter, _ records: inout WaitingRecords) {
        let gap: Int? = state.withLock { state in
            swap(&records, &state.records)
            swap(&state.served, &state.waiters)
            state.looks = 0
            return state.failure != nil || state.missedCount > state.admittedCount ? state.missedCount - state.admittedCount : nil
        }
        let end = writer.head.count + UInt64(records.count)
        // This record is also what finds out whether the disk works again.
        if let gap {
            records.append(
                AuditRecord(AuditFields(.act, "AuditGap", ["count": "\(gap)", "onFailure": failureMode.rawValue]).with(.failed), at: clock()))
        }
        do {
            try records.withEach { try writer.write($0) }
        } catch {
            state.withLock { ($0.head, $0.looks, $0.missedCount) = (writer.head, nil, $0.missedCount + Int(end - writer.head.count)) }
            return fail("\(error)")
        }
        let (served, wasFailing) = state.withLock { state in
            defer { (state.served, state.failure) = ([], nil) }
            hasFailure.store(false, ordering: .relaxed)
            (state.head, state.looks) = (writer.head, nil)
            state.admittedCount += gap ?? 0
            return (state.served, state.failure != nil)
        }
        for waiter in served { waiter.promise.succeed(true) }
        if wasFailing { logger.notice("the audit trail is written again") }
    }

    private func fail(_ reason: String) {
        guard giveUp(reason) else { return }
        let consequence = isStrict ? "this node refuses calls until it can" : "calls are answered without a record, and counted"
        logger.error("the audit trail cannot be written: \(consequence)", metadata: ["error": "\(reason)"])
    }

    /// Lets nobody wait any longer. Returns whether that is news.
    private func giveUp(_ reason: String) -> Bool {
        let (waiters, isNews) = state.withLock { state in
            defer { (state.records, state.waiters, state.served, state.failure) = (WaitingRecords(), [], [], reason) }
            hasFailure.store(true, ordering: .relaxed)
            state.missedCount += state.records.count
            return (state.served + state.waiters, state.failure == nil)
        }
        for waiter in waiters { waiter.promise.succeed(false) }
        return isNews
    }
}
