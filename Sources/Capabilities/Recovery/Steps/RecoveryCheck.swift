internal import Backups
internal import Logging
internal import Operator
internal import RecoveryRules
internal import Replicas
internal import State
internal import Synchronization

/// Compares a recovered or salvaged cluster with its former backup until that has answered (regions.md R35), and again
/// when it grows, as it does if the other nodes were only cut off. `ResumeChannel` compares the regions. Thread-safe.
final class RecoveryCheck: LeaderTask {
    /// How long after the recovery a backup that had nothing newer is watched.
    static let watchDays = 7
    private static let retryDelay = Duration.seconds(3)

    private let store: StateStore
    private let logger: Logger
    private let backup: BackupWitness
    private let pending: PendingRecovery
    private let watchInterval: Duration
    /// The last comparison of this leadership; nil before the first.
    private let verdict = Mutex<FormerBackupVerdict?>(nil)

    init(on node: NodeContext, backup: BackupWitness, watchInterval: Duration) {
        store = node.store
        logger = node.logger
        pending = PendingRecovery(directory: node.directory)
        self.backup = backup
        self.watchInterval = watchInterval
    }

    func run(with state: StateHandle) async {
        defer { verdict.withLock { $0 = nil } }
        var isFirstRound = true
        await PeriodicTask("compare the recovered cluster with its backup", state, logger).run {
            if isFirstRound { try await state.catchUpUnlessStalled() }
            isFirstRound = false
            guard let record = try store.recoveryRecord() else {
                // The survivor may be about to store its record.
                return try pending.load() != nil ? Self.retryDelay : watchInterval
            }
            guard let former = record.backup, record.isWatched(at: state.now) else { return nil }
            let began = ContinuousClock.now
            let result = await backup.compare(with: former, recoveredAt: record.recoveredAt)
            try Task.checkCancellation()
            try await carryOutNextStep(after: result, record, with: state)
            verdict.withLock { $0 = result }
            // A large backup is compared less often.
            return max(record.isBackupUncompared ? Self.retryDelay : watchInterval, (.now - began) * 2)
        }
    }

    private func carryOutNextStep(after verdict: FormerBackupVerdict, _ record: RecoveryRecord, with state: StateHandle)
        async throws
    {
        switch (RecoveryFacts(record.cause, .running, backup: verdict.evidence).nextStep, verdict) {
        case (.recordRevert, .newer(let newer, _)):
            guard try store.permissions().write.isAllowed else { return }
            logger.error(
                "the backup has changes that this recovered cluster lacks; 'conclave status' says what to do",
                metadata: ["series": "\(newer.series)"])
            try await state.proposeAndWait(.recovery(.recordLoss(.backup(newer)))).throwIfRefused()
        case (.proceed, .notNewer(let time)) where time != record.backup?.comparedUntil:
            try await state.proposeAndWait(.recovery(.recordComparison(until: time))).throwIfRefused()
        case (.warn, _) where !record.isBackupUncompared:
            try await state.proposeAndWait(.recovery(.reopenComparison)).throwIfRefused()
        default: break
        }
    }

    /// What the backup and the regions have yet to show.
    func facts(at now: Timestamp) throws -> RecoveryFacts {
        guard let record = try store.recoveryRecord() else { return RecoveryFacts(.restart, .running) }
        var facts = RecoveryFacts(record.cause, .running)
        if record.isWatched(at: now), verdict.withLock({ $0 == nil }) { facts.backup = .pending }
        if try !store.recovery.regionsUncomparedSinceRecovery().isEmpty { facts.regions = .pending }
        return facts
    }

    /// Why this leader could not compare the backup; nil if it has not tried yet, or could.
    var problem: String? { verdict.withLock { if case .uncompared(let problem) = $0 { problem } else { nil } } }

    func findings() throws -> [Finding] {
        let consequence = "since the recovery, and may have values and revocations that this cluster lacks"
        var findings = try store.recovery.regionsUncomparedSinceRecovery().map {
            Finding(
                RecoveryFindingCode.recoveryUnchecked, subject: "region \($0)",
                text: "The region has not been compared \(consequence).",
                advice: "Bring back the region's nodes or the network. If it is lost for good: "
                    + "conclave region remove \($0) --data-dir DIRECTORY")
        }
        guard try pending.load()?.isBackupUncompared == true || store.recoveryRecord()?.isBackupUncompared == true
        else { return findings }
        findings.append(
            Finding(
                RecoveryFindingCode.recoveryUnchecked, subject: "backup",
                text: "The backup has not been compared \(consequence)" + (problem.map { ": \($0)." } ?? "."),
                advice: "Let the leader read the backup, as by mounting its volume. If it is lost for good: "
                    + "conclave operator resume --data-dir DIRECTORY"))
        return findings
    }
}

extension RecoveryRecord {
    fileprivate func isWatched(at now: Timestamp) -> Bool {
        isBackupUncompared || backup != nil && now < recoveredAt.adding(days: RecoveryCheck.watchDays)
    }
}
