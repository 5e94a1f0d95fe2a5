internal import CommandLine
internal import Keyring
internal import RecoveryRules
internal import State

extension SnapshotSource {
    /// Whether the text names a whole backup, in which shipped changes follow the snapshots.
    ///
    /// - Throws: If the changes cannot be listed, since the newest snapshot may be hours behind them.
    func isBackupWithChanges() async throws -> Bool {
        guard let (store, name) = try? locate(scratchDirectory: "."), name == nil else { return false }
        do {
            return try await BackupCatalog(store, cluster: nil).latestSeries?.segments.isEmpty == false
        } catch {
            let catalog = try await BackupCatalog(snapshotsIn: store, cluster: nil)
            guard let snapshot = catalog.latestSeries.flatMap(catalog.newestSnapshot) else { return false }
            throw CommandFailure(
                "nothing was restored, since the changes after the snapshot cannot be listed: \(error). "
                    + "To restore the snapshot without them, give its address, \(store.address(of: snapshot).shellQuoted)"
            )
        }
    }

    /// Warns if the store has changes that a restore of the snapshot alone leaves out.
    func warnOfChanges(after snapshot: LocalSnapshot, _ backup: Backup, schema: Schema) async {
        var facts = RecoveryFacts(.restore, .planning)
        var detail = ""
        do {
            if let end = try await endOfChanges(after: snapshot, backup, schema: schema) {
                (facts.backup, detail) = (.newer, end.rfc3339)
            }
        } catch { (facts.backup, detail) = (.unavailable, "\(error)") }
        switch facts.nextStep {
        case .offerRestore:
            FileHandles.warn(
                "the backup has later changes, up to \(detail), which this restore leaves out. "
                    + "To have them, restore with --at latest.")
        case .warn:
            FileHandles.warn("it is not known whether the backup has later changes: \(detail)")
        default: break
        }
    }

    private func endOfChanges(after snapshot: LocalSnapshot, _ backup: Backup, schema: Schema) async throws
        -> Timestamp?
    {
        guard let name = snapshot.address.split(separator: "/").last, let schedule = SnapshotName(of: String(name))
        else { return nil }
        let snapshotIndex = try backup.header().position.appliedIndex
        let store = try locate(scratchDirectory: ".").store
        let series = try await BackupSeries(schedule, in: store) { _ in snapshotIndex + 1 }
        for segment in series.segments {
            let fileName = segment.text(in: schedule)
            let content = try? LogSegment(
                opening: try await store.readChangeFile(fileName), ofChangeFile: fileName, with: backup.keyring)
            let isBookkeeping = content?.entries.allSatisfy {
                $0.index <= snapshotIndex || $0.isBookkeeping(with: backup.keyring, schema: schema)
            }
            if isBookkeeping != true { return series.segments.last?.time }
        }
        return series.damagedSegments.last?.time
    }
}
