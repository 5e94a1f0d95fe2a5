internal import Glibc
internal import LMDB
internal import Logging
internal import State
internal import Synchronization
internal import Telemetry
internal import Threads

/// How a verification of a node's state has ended.
package enum VerificationResult: Codable, Equatable, Sendable {
    case passed
    case damaged(cause: String)
    /// Nothing is known about the state.
    case failed(reason: String)
}

/// Verifies the state of a running node on a thread of its own: at an interval, when a read suspects damage, and on request. Safe from any thread.
final class StateVerifier: Sendable {
    /// The rate of a scheduled verification.
    private static let bytesPerSecond = 32 << 20
    /// The file grows while a verification holds old pages. After so much growth it goes on at full speed.
    private static let growthByteCountMax = 32 << 20
    /// A row that no verification can fault may fail again and again, so suspicions wait this long after a pass, or ten times its duration.
    private static let minVerifyInterval = Duration.seconds(5)
    private static let retryPause = Duration.seconds(60)

    private let store: StateStore
    private let logger: Logger
    private let onDamage: @Sendable (StateDamage) -> Void
    private let requests = WorkQueue<@Sendable (VerificationResult) -> Void>(countMax: 64, byteCountMax: .max)
    private let isSuspected = Atomic(false)
    private let hasWaiter = Atomic(false)
    private let isClosed = Atomic(false)
    private let thread = Mutex<WorkerThread?>(nil)
    /// Opening the state has verified it.
    private let state = Mutex((passedAt: WallClock.now, result: VerificationResult.passed))

    /// - Parameter onDamage: Called at most once, with the state quarantined.
    init(store: StateStore, interval: Duration, logger: Logger, onDamage: @escaping @Sendable (StateDamage) -> Void) {
        (self.store, self.logger, self.onDamage) = (store, logger, onDamage)
        store.onSuspicion { [self] in
            if !isSuspected.exchange(true, ordering: .relaxed) || store.environment.hasSeenDamage { requests.nudge() }
        }
        let worker = WorkerThread("verify") { [self] in run(every: interval) }
        thread.withLock { $0 = worker }
    }

    var passedAt: Timestamp { state.withLock { $0.passedAt } }

    var lastResult: VerificationResult { state.withLock { $0.result } }

    /// Returns when a verification that began after this call has ended.
    func verify() async -> VerificationResult {
        await withCheckedContinuation { continuation in
            hasWaiter.store(true, ordering: .relaxed)
            if (try? requests.add({ continuation.resume(returning: $0) })) == nil {
                continuation.resume(returning: .failed(reason: "the node is stopping, or too many verifications are waiting"))
            }
        }
    }

    /// Finds out on the apply thread whether damage has caused its failure.
    func handle(applyFailure error: any Error) -> Bool {
        if let error = error as? LMDBError {
            if case .system = error.code { return false }
            if error.code == .panicked { return false }
        }
        if let damage = error as? StateDamage { note(damage) } else { verifyOnce(isPaced: false) }
        return if case .damaged = lastResult { true } else { false }
    }

    func close() {
        store.onSuspicion(nil)
        isClosed.store(true, ordering: .relaxed)
        requests.close()
        thread.withLock { $0.take() }?.join()
    }

    private func run(every interval: Duration) {
        var (due, suspicionDue) = (ContinuousClock.now + interval, ContinuousClock.now)
        while true {
            let wake = isSuspected.load(ordering: .relaxed) ? min(due, suspicionDue) : due
            let (waiting, isEnded) = requests.takeAll(waiting: max(0, Int((wake - .now) / .milliseconds(1)) + 1))
            let start = ContinuousClock.now
            let isUrgent = !waiting.isEmpty || store.environment.hasSeenDamage || isSuspected.load(ordering: .relaxed) && start >= suspicionDue
            if isUrgent || start >= due {
                let opensRows = isSuspected.exchange(false, ordering: .relaxed) || lastResult != .passed
                hasWaiter.store(false, ordering: .relaxed)
                verifyOnce(isPaced: !isUrgent, opensRows: opensRows)
                suspicionDue = .now + max(Self.minVerifyInterval, (.now - start) * 10)
                due = lastResult == .passed ? .now + interval : max(suspicionDue, .now + min(interval, Self.retryPause))
            }
            for completion in waiting { completion(lastResult) }
            if isEnded { return }
        }
    }

    /// - Parameter opensRows: Also looks for a row that was already wrong when it was written, which its checksum cannot show.
    private func verifyOnce(isPaced: Bool, opensRows: Bool = false) {
        if case .damaged = lastResult { return }
        let (start, hadSeenDamage) = (ContinuousClock.now, store.environment.hasSeenDamage)
        let sizeMax = isPaced ? fileByteCount + Self.growthByteCountMax : 0
        var unpacedByteCount = 0
        do {
            try store.verify { [self] byteCount in
                unpacedByteCount += byteCount
                guard unpacedByteCount >= 1 << 20 else { return }
                if isClosed.load(ordering: .relaxed) { throw CancellationError() }
                if isPaced, store.isTrusted, !hasWaiter.load(ordering: .relaxed), fileByteCount < sizeMax {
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
            // Every node may have such a row, so it is a finding and takes no node out.
            do { if opensRows { try store.checkRows() } } catch let damage as StateDamage {
                return _ = setResult(.failed(reason: "its checksums match, but \(damage.cause)"))
            }
            setResult(.passed)
        } catch let damage as StateDamage {
            note(damage)
        } catch {
            if !(error is CancellationError) { logger.warning("the state cannot be verified", metadata: ["error": "\(error)"]) }
            setResult(.failed(reason: error is CancellationError ? "the node is stopping" : "\(error)"))
        }
    }

    private var fileByteCount: Int { (try? store.environment.statistics().usedBytes) ?? 0 }

    private func note(_ damage: StateDamage) {
        store.isQuarantined = true
        if setResult(.damaged(cause: damage.cause)) { onDamage(damage) }
    }

    /// - Returns: False if damage was found before. That verdict stays.
    @discardableResult
    private func setResult(_ result: VerificationResult) -> Bool {
        state.withLock { state in
            if case .damaged = state.result { return false }
            state = (result == .passed ? WallClock.now : state.passedAt, result)
            return true
        }
    }
}
