internal import CommandLine
internal import Keyring
internal import RecoveryRules
internal import State

extension SnapshotSource {
    /// Whether the text names a whole backup, in which shipped changes follow the snapshots.
    ///
    /// False too if they cannot be listed, so that the snapshot can still be restored. ``warnOfChanges(after:_:schema:)``
    /// then says why.
    func isBackupWithChanges() async -> Bool {
        guard let (store, name) = try? locate(scratchDirectory: "."), name == nil,
            let catalog = try? await BackupCatalog(store, cluster: nil)
        else { return false }
        return catalog.latestSeries?.segments.isEmpty == false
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
