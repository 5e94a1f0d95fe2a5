internal import Glibc
internal import LMDB
internal import Logging
internal import State
internal import Synchronization
internal import Telemetry
internal import Threads

/// The outcome of verifying a node's state.
package enum VerificationResult: Codable, Equatable, Sendable {
    case passed
    case damaged(cause: String)
    /// The verification was inconclusive.
    case failed(reason: String)
}

/// Verifies a running node's state, and then its other files, on a dedicated thread: periodically, when a read suspects
/// damage, and on request. Thread-safe.
final class StateVerifier: Sendable {
    /// The read rate of a scheduled verification.
    private static let bytesPerSecond = 32 << 20
    /// The database file grows while a verification pins old pages. After this much growth, the verification continues
    /// at full speed.
    private static let growthByteCountMax = 32 << 20
    /// The minimum delay between a verification and the next one that suspected damage triggers; ten times the
    /// verification's duration applies if that is longer. It is needed because a row that passes verification may still
    /// fail to read repeatedly.
    private static let minVerifyInterval = Duration.seconds(5)
    private static let retryDelay = Duration.seconds(60)
    private static let fileRetryDelay = Duration.seconds(5)

    let files: FileVerifier
    private let store: StateStore
    private let logger: Logger
    private let onDamage: @Sendable (StateDamage) -> Void
    private let requests = WorkQueue<@Sendable (VerificationAnswer) -> Void>(countMax: 64, byteCountMax: .max)
    private let isDamageSuspected = Atomic(false)
    private let hasWaiter = Atomic(false)
    private let isClosed = Atomic(false)
    private let thread = Mutex<WorkerThread?>(nil)
    /// Starts as passed, because opening the state verifies it.
    private let state = Mutex((passedAt: WallClock.now, result: VerificationResult.passed))

    /// - Parameter onDamage: Called at most once, with the state quarantined.
    init(store: StateStore, interval: Duration, logger: Logger, onDamage: @escaping @Sendable (StateDamage) -> Void) {
        self.store = store
        self.logger = logger
        self.onDamage = onDamage
        files = FileVerifier(logger: logger)
        store.onSuspectedDamage { [self] in
            if !isDamageSuspected.exchange(true, ordering: .relaxed) || store.environment.hasSeenDamage {
                requests.nudge()
            }
        }
        let worker = WorkerThread("verify") { [self] in run(every: interval) }
        thread.withLock { $0 = worker }
    }

    var passedAt: Timestamp { state.withLock { $0.passedAt } }

    var lastResult: VerificationResult { state.withLock { $0.result } }

    /// Returns the result of a verification that began after this call.
    func verify() async -> VerificationAnswer {
        await withCheckedContinuation { continuation in
            hasWaiter.store(true, ordering: .relaxed)
            if (try? requests.add({ continuation.resume(returning: $0) })) == nil {
                let reason = "the node is stopping, or too many verifications are waiting"
                continuation.resume(returning: VerificationAnswer(result: .failed(reason: reason)))
            }
        }
    }

    /// Returns whether damage to the state caused an apply failure. Called on the apply thread.
    func checkForDamage(applyFailure error: any Error) -> Bool {
        if let error = error as? LMDBError {
            if case .system = error.code { return false }
            if error.code == .panicked { return false }
        }
        if let damage = error as? StateDamage { reportDamage(damage) } else { verifyOnce(isThrottled: false) }
        return if case .damaged = lastResult { true } else { false }
    }

    func close() {
        store.onSuspectedDamage(nil)
        isClosed.store(true, ordering: .relaxed)
        requests.close()
        thread.withLock { $0.take() }?.join()
    }

    private func run(every interval: Duration) {
        var nextScheduledAt = ContinuousClock.now + interval
        var nextSuspicionCheckAt = ContinuousClock.now
        var fileRetryDelay = Self.fileRetryDelay
        while true {
            var wakeAt =
                isDamageSuspected.load(ordering: .relaxed)
                ? min(nextScheduledAt, nextSuspicionCheckAt) : nextScheduledAt
            if files.problems.isEmpty {
                fileRetryDelay = Self.fileRetryDelay
            } else {
                wakeAt = min(wakeAt, .now + fileRetryDelay)
            }
            let (completions, isEnded) = requests.takeAll(waiting: max(0, Int((wakeAt - .now) / .milliseconds(1)) + 1))
            let start = ContinuousClock.now
            let isUrgent =
                !completions.isEmpty || store.environment.hasSeenDamage
                || isDamageSuspected.load(ordering: .relaxed) && start >= nextSuspicionCheckAt
            var repairedFiles: [String] = []
            if isUrgent || start >= nextScheduledAt {
                let decodesRows = isDamageSuspected.exchange(false, ordering: .relaxed) || lastResult != .passed
                hasWaiter.store(false, ordering: .relaxed)
                verifyOnce(isThrottled: !isUrgent, decodesRows: decodesRows)
                if mayRepairFiles, !isEnded { repairedFiles = files.verify() }
                nextSuspicionCheckAt = .now + max(Self.minVerifyInterval, (.now - start) * 10)
                nextScheduledAt =
                    lastResult == .passed
                    ? .now + interval : max(nextSuspicionCheckAt, .now + min(interval, Self.retryDelay))
            } else if mayRepairFiles, !isEnded {
                files.retry()
                // Retrying the log is expensive.
                fileRetryDelay = max(Self.fileRetryDelay, (.now - start) * 100)
            }
            let answer = VerificationAnswer(result: combinedResult, repairedFiles: repairedFiles)
            for completion in completions { completion(answer) }
            if isEnded { return files.close(repairs: mayRepairFiles) }
        }
    }

    /// Only a sound state may replace log entries. A directory that was emptied or replaced gets no files back.
    private var mayRepairFiles: Bool { store.isTrusted && (try? store.environment.isFileDeleted()) == false }

    /// The result for the state and the other files together.
    private var combinedResult: VerificationResult {
        let problems = files.problems.map(\.description)
        return lastResult == .passed && !problems.isEmpty
            ? .damaged(cause: problems.joined(separator: ". ")) : lastResult
    }

    /// - Parameter decodesRows: Also checks for rows that were already invalid when written, which checksums cannot
    ///   reveal.
    private func verifyOnce(isThrottled: Bool, decodesRows: Bool = false) {
        if case .damaged = lastResult { return }
        let start = ContinuousClock.now
        let hadSeenDamage = store.environment.hasSeenDamage
        let sizeMax = isThrottled ? fileByteCount + Self.growthByteCountMax : 0
        var unpacedByteCount = 0
        do {
            try store.verify { [self] byteCount in
                unpacedByteCount += byteCount
                guard unpacedByteCount >= 1 << 20 else { return }
                if isClosed.load(ordering: .relaxed) { throw CancellationError() }
                if isThrottled, store.isTrusted, !hasWaiter.load(ordering: .relaxed), fileByteCount < sizeMax {
                    usleep(UInt32(unpacedByteCount * 1_000_000 / Self.bytesPerSecond))
                }
                unpacedByteCount = 0
            }
            if hadSeenDamage {
                logger.error("a read met damage that a verification does not find; check the machine's memory")
                store.environment.hasSeenDamage = false
            }
            logger.debug("the state is verified", metadata: ["duration": "\(.now - start)"])
            if try store.environment.isFileDeleted() { return _ = setResult(.failed(reason: "its file was deleted")) }
            // Every node may have the same invalid row, so this becomes a finding and takes no node out of service.
            do { if decodesRows { try store.checkRows() } } catch let damage as StateDamage {
                return _ = setResult(.failed(reason: "its checksums match, but \(damage.cause)"))
            }
            setResult(.passed)
        } catch let damage as StateDamage {
            reportDamage(damage)
        } catch {
            if !(error is CancellationError) {
                logger.warning("the state cannot be verified", metadata: ["error": "\(error)"])
            }
            setResult(.failed(reason: error is CancellationError ? "the node is stopping" : "\(error)"))
        }
    }

    private var fileByteCount: Int { (try? store.environment.statistics().usedBytes) ?? 0 }

    private func reportDamage(_ damage: StateDamage) {
        store.isQuarantined = true
        if setResult(.damaged(cause: damage.cause)) { onDamage(damage) }
    }

    /// - Returns: False if damage was found earlier. That result is final.
    @discardableResult
    private func setResult(_ result: VerificationResult) -> Bool {
        state.withLock { state in
            if case .damaged = state.result { return false }
            state = (result == .passed ? WallClock.now : state.passedAt, result)
            return true
        }
    }
}
