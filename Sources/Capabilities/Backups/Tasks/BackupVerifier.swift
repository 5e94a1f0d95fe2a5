internal import CommandLine
internal import Logging
internal import Node
internal import Operator
internal import State
internal import Synchronization
internal import Telemetry

/// Compares the names and sizes in the store with what the cluster has stored, while this node is the leader.
///
/// If the present can no longer be restored, it has the ``LogShipper`` list the store again, which then ships the
/// entries once more or asks for a snapshot. Losses in the past are findings. Thread-safe.
final class BackupVerifier: Sendable {
    /// Runs the verifier for one leadership.
    struct Loop: LeaderTask {
        let verifier: BackupVerifier
        let interval: Duration

        func run(with state: StateHandle) async { await verifier.run(every: interval, with: state) }
    }

    /// A large backup is listed less often, since each thousand names cost a request.
    private static let intervalPerSegment = Duration.milliseconds(10)
    /// Leaves a minute for the listing, so that a loss is noticed within five.
    private static let intervalMax = Duration.seconds(240)
    /// Nodes tolerate clocks that differ by this many milliseconds.
    private static let toleratedSkew: Int64 = 300_000

    private let snapshots: SharedSnapshots
    private let logger: Logger
    private let lastFindings = Mutex<[Finding]>([])

    init(snapshots: SharedSnapshots, logger: Logger) {
        self.snapshots = snapshots
        self.logger = logger
    }

    var findings: [Finding] { lastFindings.withLock { $0 } }

    private func run(every interval: Duration, with state: StateHandle) async {
        defer { lastFindings.withLock { $0 = [] } }
        await state.sleep(interval)
        await PeriodicTask("verify the files of the backup", state, logger).run {
            let backups = try snapshots.store.backups.record()
            // `backup-missing` reports a store that does not answer.
            guard backups.schedule != nil, let schedule = snapshots.namingScheme(backups),
                let store = snapshots.settings.store, (try? await store.checkReachable()) != nil
            else {
                lastFindings.withLock { $0 = [] }
                return interval
            }
            let series = try await verify(backups, schedule, in: store)
            return max(interval, min(Self.intervalPerSegment * series.segments.count, Self.intervalMax))
        }
    }

    private func verify(_ backups: BackupRecord, _ schedule: SnapshotName, in store: any SnapshotStore) async throws
        -> BackupSeries
    {
        // The status is read first, so that all files that it counts are in the listing.
        let status = snapshots.shippingStatus.current
        let series = try await BackupSeries(schedule, in: store)
        let listing = try await store.list(schedule.prefix).filter { schedule.isInSchedule($0.name) }
        if status.schedule == schedule, status.newestBase == snapshots.shippingStatus.current.newestBase,
            status.hasLostFiles(in: series, listing: listing)
        {
            logger.warning("a file of the backup is missing or cut; the backup is being repaired")
            snapshots.shippingStatus.storeDidChange()
        }
        var findings = Self.findings(
            of: series, listing: listing, keptCount: Int(backups.schedule?.keptCount ?? 0), in: store,
            at: WallClock.now)
        findings += await archiveFindings(among: listing.map(\.name), in: store)
        lastFindings.withLock { [findings] in $0 = findings }
        snapshots.forgetStoredLabel()
        try await snapshots.storeLabels(in: schedule)
        if let name = snapshots.newestSnapshotName(backups),
            series.base(of: name)?.snapshotByteCount == nil || status.schedule == nil,
            await isLost(name, listedByteCount: listing.first { $0.name == name }?.byteCount, in: store)
        {
            snapshots.lostSnapshot.withLock { $0 = name }
        }
        return series
    }

    /// Tests the oldest snapshot, which a rule of the bucket archives first. Every node tests the newest.
    private func archiveFindings(among names: [String], in store: any SnapshotStore) async -> [Finding] {
        guard names.count > 1, let oldest = names.min() else { return [] }
        do { _ = try await store.contains(oldest) } catch let archived as ArchivedFile {
            return [
                Finding(
                    BackupsFindingCode.backupIncomplete, text: "Some past moments are not restorable: \(archived).",
                    advice: "Exempt the backup's prefix from the rules that archive objects.")
            ]
        } catch {
            // `backup-missing` reports a store that fails.
        }
        return []
    }

    /// Checks a snapshot whose size no base states. A leader that has not saved it reads it once.
    private func isLost(_ name: String, listedByteCount: Int?, in store: any SnapshotStore) async -> Bool {
        guard let listedByteCount else { return true }
        if let verified = snapshots.verifiedSnapshot.withLock({ $0 }), verified.name == name {
            return verified.byteCount != listedByteCount
        }
        // The probes and the drill report a snapshot that cannot be downloaded.
        guard let file = try? await store.fetch(name) else { return false }
        let summary = try? await SharedDirectory.runSerially { [state = snapshots.store] in
            try withExtendedLifetime(file) {
                try Backup(path: file.path, keyring: state.keyring).verify(schema: state.schema, decryptsRows: false)
            }
        }
        if summary != nil { snapshots.verifiedSnapshot.withLock { $0 = (name, listedByteCount) } }
        return summary == nil && !Task.isCancelled
    }

    static func findings(
        of series: BackupSeries, listing: [(name: String, byteCount: Int)], keptCount: Int, in reader: any BackupReader,
        at now: Timestamp
    ) -> [Finding] {
        let damagedSnapshots = series.damagedSnapshots(in: listing)
        let damagedFiles =
            damagedSnapshots.map(reader.address(of:)) + series.damagedFiles.map(reader.address(ofChangeFile:))
        var losses = damagedFiles.map { "'\($0)' has the wrong size" }
        // Pruning never leaves fewer snapshots than the schedule keeps.
        if listing.count < keptCount {
            let savedNames = Set(series.bases.map { series.schedule.fileName(at: $0.savedAt) })
            losses += savedNames.subtracting(listing.map(\.name)).sorted().map {
                "'\(reader.address(of: $0))' is missing"
            }
        }
        let chains = series.chains(snapshots: Set(listing.map(\.name)).subtracting(damagedSnapshots))
        losses += chains.flatMap(series.basesWithLostKeyring).map {
            "a keyring for the changes after \($0.time.rfc3339) is missing"
        }
        // A chain that has the last segment is not broken: the next snapshot has only overtaken the shipper.
        for chain in chains where chain.lastIndex < series.segments.last?.lastIndex ?? 0 {
            let end = series.lastTime(upTo: chain.lastIndex) ?? chain.bases[0].time
            losses.append("changes after \(end.rfc3339) are missing")
        }
        var findings: [Finding] = []
        if !losses.isEmpty {
            findings.append(
                Finding(
                    BackupsFindingCode.backupIncomplete,
                    text: "Some past moments may not be restorable: \(losses.prefix(3).joined(separator: ", and ")).",
                    advice: "Unless the store had a long outage, find what deletes or changes its files."))
        }
        if let name = listing.map(\.name).max(),
            SnapshotName.savedAt(name) ?? now > now.adding(milliseconds: toleratedSkew)
        {
            findings.append(
                Finding(
                    BackupsFindingCode.backupDatedAhead,
                    text:
                        "'\(reader.address(of: name))' is dated in the future, so a leader's clock was wrong, or is now.",
                    advice: "Check the clocks. If they are right and a later snapshot exists, you can delete that file."
                ))
        }
        return findings
    }
}
