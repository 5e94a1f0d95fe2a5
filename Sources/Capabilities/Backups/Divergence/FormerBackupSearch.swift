internal import CommandLine
internal import Keyring
internal import Processes
package import RecoveryRules
package import State

/// What the backup from before a recovery has.
package enum FormerBackupVerdict: Sendable {
    /// - `until`: The time of the last file that was compared.
    case notNewer(until: Timestamp)
    case newer(RevertRecord.NewerBackup, NewerBackupReport)
    /// With the cause, as a clause.
    case uncompared(String)

    package var evidence: RecoveryFacts.Evidence {
        switch self {
        case .notNewer: .nothingNewer
        case .newer: .newer
        case .uncompared: .unavailable
        }
    }
}

/// Looks for changes that a survivor or a salvaged state lacks, in the series of the history that it has left
/// (regions.md R35). It needs no log, so it works before the recovery, and at any time after it.
struct FormerBackupSearch: Sendable {
    private static let listingTimeout = Duration.seconds(20)

    let history: LocalHistory
    let former: RecoveryRecord.FormerBackup
    let recoveredAt: Timestamp

    private var fork: RecoveryRecord.Fork { former.fork }
    private var cluster: String { history.store.keyring.clusterID }
    private var knownSeries: SnapshotName? {
        former.seriesStart.map { SnapshotName(cluster: cluster, scheduledAt: $0) }
    }

    func run() async -> FormerBackupVerdict {
        let reader: any BackupReader
        do {
            reader = try history.settings.requireStore()
            let timeout = CommandFailure("'\(reader.address)' does not answer")
            let listed = try await withDeadline(.now + Self.listingTimeout, orThrow: timeout) { [reader] in
                try await BackupCatalog(snapshotsIn: reader, cluster: cluster)
            }
            if let until = former.comparedUntil, try await !hasFiles(after: until, in: listed) {
                return .notNewer(until: until)
            }
        } catch {
            // A store that fails after its comparison has the findings of any failing backup.
            return former.comparedUntil.map { .notNewer(until: $0) } ?? .uncompared("\(error)")
        }
        do { return try await compare(with: reader) } catch { return .uncompared("\(error)") }
    }

    private func compare(with reader: any BackupReader) async throws -> FormerBackupVerdict {
        let lostHistory = LostHistory(history)
        let catalog = try await lostHistory.listCatalog()
        let candidates = try formerSeries(in: catalog).sorted { catalog.end(of: $0) > catalog.end(of: $1) }
        var problem: String?
        // An empty directory may be a volume that is not mounted.
        if let knownSeries, former.lastSnapshotAt != nil, !candidates.contains(where: { $0.schedule == knownSeries }) {
            problem = "'\(reader.address)' has no snapshot of the series \(knownSeries.seriesName)"
        }
        for series in candidates {
            let sharedIndex = try await sharedIndex(with: series, in: reader)
            guard mayContinue(series, after: sharedIndex, in: catalog) else { continue }
            let backup = RevertRecord.NewerBackup(
                series: series.name, sharedIndex: sharedIndex,
                from: series.lastTime(upTo: sharedIndex) ?? former.lastSnapshotAt ?? series.schedule.start,
                until: catalog.end(of: series))
            let report = await lostHistory.report(on: backup, in: catalog) { lost, _ in lost }
            if !report.lost.isEmpty { return .newer(backup, report) }
            problem = report.problem ?? problem
        }
        // Without a series, any file that appears later is new.
        let end = candidates.first.map(catalog.end) ?? Timestamp(millisecondsSince1970: 0)
        return problem.map { .uncompared($0) } ?? .notNewer(until: end)
    }

    /// The series that the former history has written, or another survivor that was recovered before this one.
    private func formerSeries(in catalog: BackupCatalog) throws -> [BackupSeries] {
        let own = try history.store.timeline()
        return catalog.allSeries.filter { series in
            guard catalog.newestSnapshot(of: series) != nil else { return false }
            if series.schedule == knownSeries { return true }
            guard series.schedule.start >= knownSeries?.start ?? series.schedule.start else { return false }
            let label = series.label
            if label.id == fork.timeline { return series.revertNote == nil }
            return label.parent?.timeline == fork.timeline && label.id != own.id && !own.descends(from: label.id)
                && !catalog.isCopy(series) && series.schedule.start < recoveredAt
        }
    }

    /// Lists only the last segments, since a series may have hundreds of thousands.
    private func hasFiles(after time: Timestamp, in catalog: BackupCatalog) async throws -> Bool {
        for series in try formerSeries(in: catalog) {
            if catalog.end(of: series) > time { return true }
            guard !series.bases.isEmpty else { continue }
            let tail = try await BackupSeries(series.schedule, in: catalog.reader) { $0.last?.index ?? 0 }
            if tail.lastTime() ?? time > time { return true }
        }
        return false
    }

    /// Returns the last entry that the series is certain to share with the recovered state. A log has all earlier entries
    /// of its last term, and two logs that share an entry share all before it.
    private func sharedIndex(with series: BackupSeries, in reader: any BackupReader) async throws -> UInt64 {
        guard series.label.id == fork.timeline || series.schedule == knownSeries else {
            return min(fork.committedIndex, series.label.parent?.index ?? 0)
        }
        let index = min(fork.lastIndex, series.segments.last?.lastIndex ?? 0)
        guard index > fork.committedIndex,
            let name = series.segments.last(where: { ($0.firstIndex...$0.lastIndex).contains(index) }),
            let segment = try await FileInspector(history: history, reader: reader, lastIndex: index)
                .open(name.text(in: series.schedule), in: series.schedule),
            segment.entries.first(where: { $0.index == index })?.term == fork.lastTerm
        else { return fork.committedIndex }
        return index
    }

    /// Whether the names of the series' files leave it open that it has a later entry.
    private func mayContinue(_ series: BackupSeries, after index: UInt64, in catalog: BackupCatalog) -> Bool {
        if max(series.lastIndex ?? 0, series.damagedSegments.last?.lastIndex ?? 0) > index { return true }
        guard let newest = catalog.newestSnapshot(of: series), series.base(of: newest) == nil else { return false }
        return newest != former.lastSnapshotAt.flatMap { knownSeries?.fileName(at: $0) }
    }
}
