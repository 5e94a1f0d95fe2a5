internal import Keyring
internal import Logging
internal import Node
internal import Operator
internal import RecoveryRules
internal import State
internal import Synchronization
internal import Telemetry

/// Keeps two histories out of one backup series (regions.md R18). The leader asks it before it stores or prunes files.
/// If the series has foreign files, it records a revert or a foreign writer, and starts a new series. Thread-safe.
final class SeriesGuard: Sendable {
    /// Repeats the check for one leadership: soon after this node has stored a file, and otherwise every `idleInterval`.
    struct Loop: LeaderTask {
        let seriesGuard: SeriesGuard
        let idleInterval: Duration

        func run(with state: StateHandle) async { await seriesGuard.run(idleInterval: idleInterval, with: state) }
    }

    private struct Leadership {
        var search: DivergenceSearch?
        /// See ``DivergenceSearch/Round/startIndex``.
        var startIndex: UInt64?
        var hasPassed = false
        var isExaminingRevert = false
        /// What the log has yet to record.
        var pendingRevert: RevertRecord.NewerBackup?
        var pendingWriter: ForeignWriter?
    }

    private static let pollInterval = Duration.seconds(1)
    private static let lockInterval = Duration.milliseconds(20)
    /// Two clones that leave a series in the same second would choose the same new one.
    private static let jitterMilliseconds = 0...1_500

    private let snapshots: SharedSnapshots
    private let logger: Logger
    private let startedAt = ContinuousClock.now
    private let leadership = Mutex(Leadership())
    private let isChecking = Mutex(false)
    /// Whether this node's first look at the backup has found only the cluster's own files; nil before.
    private let wasBackupOwn = Mutex<Bool?>(nil)

    private var store: StateStore { snapshots.store }

    init(snapshots: SharedSnapshots, logger: Logger) {
        self.snapshots = snapshots
        self.logger = logger
    }

    /// Notes that another leader has checked the backup while this node was running.
    func leaderDidShip() { wasBackupOwn.withLock { $0 = $0 ?? true } }

    func evidence() throws -> RecoveryFacts.Evidence {
        let known = leadership.withLock { $0 }
        if known.isExaminingRevert || known.pendingRevert != nil { return .newer }
        let hasPassed = wasBackupOwn.withLock { $0 } ?? known.hasPassed
        return try hasPassed || store.backups.record().schedule == nil || store.revert() != nil
            ? .nothingNewer : .pending
    }

    /// Whether the last check has found that this segment matches the log.
    func isOwn(segment name: String) -> Bool { leadership.withLock { $0.search?.readSegments[name] == true } }

    func findings(_ backups: BackupRecord) throws -> [Finding] {
        let (revert, pendingWriter) = leadership.withLock { ($0.pendingRevert, $0.pendingWriter) }
        let writer = try store.backups.foreignWriter() ?? pendingWriter
        let writerFinding = backups.schedule.flatMap { writer?.finding(cluster: store.keyring.clusterID, schedule: $0) }
        return [revert?.unrecordedFinding, writerFinding, snapshots.vanishedFinding(backups)].compactMap(\.self)
    }

    private func run(idleInterval: Duration, with state: StateHandle) async {
        defer {
            leadership.withLock { $0 = Leadership() }
            snapshots.checkedSeries.withLock { $0 = nil }
        }
        var last: (at: ContinuousClock.Instant, took: Duration, file: String?)?
        await PeriodicTask("compare the backup with the log", store, logger, retryDelayMax: idleInterval).run(
            every: Self.pollInterval
        ) {
            let backups = try store.backups.record()
            guard backups.schedule != nil, let schedule = snapshots.namingScheme(backups) else { return }
            try await recordPending(with: state)
            if last == nil {
                try await state.catchUpUnlessStalled()
                let index = try store.committedIndex()
                leadership.withLock { $0.startIndex = index }
            }
            let file = snapshots.recentOwnFiles.last
            let hasFailed = leadership.withLock { $0.search?.snapshotFailure != nil }
            let isUrgent = try file != last?.file || !snapshots.mayWrite(to: schedule)
            // A large directory is listed less often.
            if let last, !hasFailed,
                .now < last.at + (isUrgent ? min(idleInterval / 6 + last.took * 20, idleInterval) : idleInterval)
            {
                return
            }
            let began = ContinuousClock.now
            // Error ignored: the shipper, the next snapshot and `backup-missing` report a store that fails.
            let hasAnswered = (try? await admitWrites(to: schedule, with: state)) != nil
            last = (.now, hasAnswered ? .now - began : .zero, file)
            if let failure = leadership.withLock({ $0.search?.snapshotFailure }) { throw failure }
        }
    }

    /// Returns whether the leader may store a segment. A node that started without its backup, as before a mount, first
    /// makes sure that the store is still the one that it has checked.
    func mayShip(to schedule: SnapshotName, with state: StateHandle) async throws -> Bool {
        if wasBackupOwn.withLock({ $0 == false }) {
            guard let name = snapshots.verifiedSnapshot.withLock({ $0?.name }),
                (try? await snapshots.requireSnapshotStore().contains(name)) == true
            else { return try await admitWrites(to: schedule, with: state) }
        }
        return try snapshots.mayWrite(to: schedule)
    }

    /// - Parameter listed: The series, if the caller has just listed it.
    /// - Returns: Whether the leader may write to the series. If not, the cluster has another one now.
    func admitWrites(to schedule: SnapshotName, listed: BackupSeries? = nil, with state: StateHandle) async throws
        -> Bool
    {
        while isChecking.withLock({ exchange(&$0, with: true) }) { try await Task.sleep(for: Self.lockInterval) }
        defer { isChecking.withLock { $0 = false } }
        let backups = try store.backups.record()
        guard snapshots.namingScheme(backups) == schedule else { return false }
        if let divergence = try await search(schedule, backups, listed: listed, state) {
            guard try await respond(to: divergence, in: schedule, with: state) else { return false }
        }
        try Task.checkCancellation()
        updateVanishedSnapshot()
        guard try !store.backups.predatesRevert(backups) else {
            try requireSeriesWasSeen()
            try await startSeries(after: schedule, with: state)
            return false
        }
        let hasSeenBackup = leadership.withLock {
            $0.hasPassed = true
            return $0.search.flatMap { $0.snapshotFailure == nil ? $0.hasSeenRecordedSnapshot : nil }
        }
        wasBackupOwn.withLock { $0 = $0 ?? hasSeenBackup }
        snapshots.checkedSeries.withLock { $0 = schedule }
        return true
    }

    /// A new series ends the search in the old one, whose lost changes an unmounted volume may still hide.
    private func requireSeriesWasSeen() throws {
        guard snapshots.vanishedSnapshot.withLock({ $0 != nil }) else { return }
        wasBackupOwn.withLock { $0 = $0 ?? false }
        throw StoreAccessFailure(
            description: "the store lacks the snapshots from before the revert; mount its volume, or set the schedule "
                + "again if they are lost")
    }

    /// Notes that this node's first check had no snapshot to compare with, or that a later one has seen them again.
    private func updateVanishedSnapshot() {
        guard let search = leadership.withLock({ $0.search }) else { return }
        let isFirstCheck = wasBackupOwn.withLock { $0 == nil }
        snapshots.vanishedSnapshot.withLock { vanished in
            if let oldest = search.oldestSnapshot {
                if let name = vanished, oldest <= name { vanished = nil }
            } else if isFirstCheck {
                vanished = search.recordedSnapshot
            }
        }
    }

    private func search(_ schedule: SnapshotName, _ backups: BackupRecord, listed: BackupSeries?, _ state: StateHandle)
        async throws -> Divergence?
    {
        let reader = try snapshots.requireSnapshotStore()
        let known = leadership.withLock { $0 }
        var search =
            known.search.flatMap { $0.schedule == schedule ? $0 : nil }
            ?? DivergenceSearch(in: schedule, recordedSnapshot: snapshots.newestSnapshotName(backups))
        defer { leadership.withLock { [search] in if !Task.isCancelled { $0.search = search } } }
        let round = DivergenceSearch.Round(
            snapshots: snapshots, reader: reader, backups: backups, state: state,
            startIndex: known.hasPassed ? nil : known.startIndex,
            knownWriter: try known.pendingWriter ?? store.backups.foreignWriter())
        let divergence = try await search.run(round, listed: listed)
        if !known.hasPassed { try await loadRevertNote(of: schedule, in: reader) }
        return divergence
    }

    /// - Returns: Whether the cluster keeps its series.
    private func respond(to divergence: Divergence, in schedule: SnapshotName, with state: StateHandle) async throws
        -> Bool
    {
        let now = WallClock.now
        let start = now.adding(milliseconds: -Int64((ContinuousClock.now - startedAt) / .milliseconds(1)))
        let cause = divergence.cause(
            uptime: start...now.adding(milliseconds: CommitTimes.skewTolerance),
            wasBackupOwn: wasBackupOwn.withLock { $0 == true })
        let keepsSeries = cause == .foreignWriter && divergence.schedule != schedule
        if !keepsSeries { snapshots.checkedSeries.withLock { $0 = nil } }
        try await carryOutNextStep(after: divergence, cause, at: now)
        try await recordPending(sharedIndex: divergence.overlap.sharedIndex, with: state)
        snapshots.vanishedSnapshot.withLock { $0 = nil }
        guard !keepsSeries else {
            snapshots.checkedSeries.withLock { $0 = schedule }
            try await snapshots.storeLabels(in: schedule)
            return true
        }
        if divergence.isConcurrent, let index = divergence.overlap.foreignIndex {
            try await snapshots.requireSnapshotStore().putChangeFile(
                WriterLabel.mixed.text(in: schedule, at: index), [])
        }
        if cause == .foreignWriter { await state.sleep(.milliseconds(Int.random(in: Self.jitterMilliseconds))) }
        try await startSeries(after: schedule, with: state)
        return false
    }

    /// Leaves the step's record pending.
    private func carryOutNextStep(after divergence: Divergence, _ cause: Divergence.Cause, at now: Timestamp)
        async throws
    {
        leadership.withLock { $0.isExaminingRevert = cause == .revert }
        defer { leadership.withLock { $0.isExaminingRevert = false } }
        var lost: RevertRecord.NewerBackup?
        var evidence = RecoveryFacts.Evidence.rival
        if cause == .revert {
            lost = try await LostHistory(snapshots.history).find(divergence)
            evidence = lost == nil ? .nothingNewer : .newer
            logger.warning(
                "this cluster has started behind its backup; those files stay, and a new backup series starts",
                metadata: ["series": "\(divergence.schedule.seriesName)", "has_lost_changes": "\(lost != nil)"])
        }
        let step = RecoveryFacts(.restart, .running, backup: evidence).nextStep
        leadership.withLock { [lost] in
            if step == .recordRevert { $0.pendingRevert = lost }
            if step == .reportRival {
                $0.pendingWriter = ForeignWriter(noticedAt: now, seriesStart: divergence.schedule.start)
            }
        }
    }

    private func recordPending(sharedIndex: UInt64? = nil, with state: StateHandle) async throws {
        if let backup = leadership.withLock({ $0.pendingRevert }) {
            let command = TimelineCommand.recordRevert(.backup(backup), sharedIndex: sharedIndex ?? backup.sharedIndex)
            try await state.proposeAndWait(Command(command)).throwIfRefused()
            leadership.withLock { $0.pendingRevert = nil }
        }
        if let writer = leadership.withLock({ $0.pendingWriter }) {
            try await state.proposeAndWait(.backups(.recordForeignWriter(seriesStart: writer.seriesStart)))
                .throwIfRefused()
            leadership.withLock { $0.pendingWriter = nil }
        }
    }

    /// Starts a series under a name that the store does not have yet.
    private func startSeries(after previous: SnapshotName, with state: StateHandle) async throws {
        // A revert note is read only in the current series.
        try await recordPending(with: state)
        let snapshotStore = try snapshots.requireSnapshotStore()
        let files = try await snapshotStore.list(SnapshotName.commonPrefix(cluster: previous.cluster))
        let taken = Set(files.compactMap { SnapshotName(of: $0.name) })
        let named = { SnapshotName(cluster: previous.cluster, scheduledAt: $0) }
        var time = max(
            WallClock.now, previous.start.adding(milliseconds: 1_000), try store.revert()?.detectedAt ?? previous.start)
        while taken.contains(named(time)) { time = time.adding(milliseconds: 1_000) }
        try await state.propose(.backups(.startSeries), at: time).throwIfRefused()
        await state.waitUntilVisibleOrStalled()
    }

    /// Takes over a revert that a cluster below level `v0_12` has stored as a note.
    private func loadRevertNote(of schedule: SnapshotName, in reader: any BackupReader) async throws {
        let prefix = schedule.changeFilePrefix(RevertRecord.NewerBackup.noteKind)
        // A schedule of snapshots alone works without access to the folder of changes.
        guard let files = try? await reader.listChangeFiles(prefix, after: ""),
            let note = BackupSeries(schedule, files: files).revertNote, try store.revert()?.backup != note,
            try await FileInspector(history: snapshots.history, reader: reader, lastIndex: 0)
                .open(note.noteName(in: schedule), in: schedule) != nil
        else { return }
        leadership.withLock { $0.pendingRevert = note }
    }
}
