internal import CommandLine
internal import Keyring
internal import Operator
internal import Replicas
internal import State

/// The part of a backup that follows a restored time.
struct ChangesAfterRestorePoint {
    /// The newest state that could be loaded.
    private struct LoadedState {
        let store: StateStore
        let time: Timestamp
        /// Why the series' remaining changes are missing from it.
        let failure: (any Error)?
    }

    let catalog: BackupCatalog
    let series: BackupSeries
    /// The snapshot that the restore started from.
    let restoredSnapshot: String
    let restoredTime: Timestamp
    let sealKey: SealKey

    /// Compares the restored state with the series' newest one. A failure is part of the result, since it must not
    /// fail the restore.
    ///
    /// - Parameter restoredIndex: The original cluster's last log entry in `restored`.
    /// - Parameter directory: Where the newest state is kept meanwhile, in unlinked files.
    /// - Parameter itemsMax: How many items each list keeps.
    func undoneChanges(
        of restored: StateStore, at restoredIndex: UInt64, scratchDirectory directory: String, itemsMax: Int
    ) async -> UndoneChanges {
        let progress = ProgressLine("Reading the later changes")
        defer { progress.end() }
        do {
            let later = try await loadNewestState(in: directory, schema: restored.schema, progress: progress)
            var changes = UndoneChanges(listedUntil: max(later.time, restoredTime).rfc3339, itemsMax: itemsMax)
            progress.update("Comparing with the later state")
            if try later.store.committedIndex() > restoredIndex {
                try changes.add(StateComparison(kept: restored, discarded: later.store))
            }
            changes.incompleteReason = later.failure.map(describe) ?? otherSeriesNotice(after: later.time)
            return changes
        } catch {
            var changes = UndoneChanges(listedUntil: restoredTime.rfc3339, itemsMax: itemsMax)
            changes.incompleteReason = describe(error)
            return changes
        }
    }

    /// Starts from the newest snapshot, which is fastest and is past all earlier gaps. If that is unusable, starts from
    /// the snapshot that the restore has used.
    private func loadNewestState(in directory: String, schema: Schema, progress: ProgressLine) async throws
        -> LoadedState
    {
        guard let newest = catalog.snapshots.first(where: series.schedule.isInSchedule), newest != restoredSnapshot
        else { return try await load(from: restoredSnapshot, in: directory, schema, progress) }
        do { return try await load(from: newest, in: directory, schema, progress) } catch {
            let state = try await load(from: restoredSnapshot, in: directory, schema, progress)
            let isPastNewest = state.time >= SnapshotName.savedAt(newest) ?? state.time
            return LoadedState(
                store: state.store, time: state.time, failure: state.failure ?? (isPastNewest ? nil : error))
        }
    }

    private func load(from snapshot: String, in directory: String, _ schema: Schema, _ progress: ProgressLine)
        async throws
        -> LoadedState
    {
        // The restore's own replay cannot be reused, since it has dropped the later keys.
        let replay = try await BackupReplay(snapshot: snapshot, of: series, in: catalog.reader) { _ in sealKey }
        let reserve = NodeData.reserveFreeByteCountDefault
        let store = try StateStore.scratch(replay.backup, in: directory, keepingFree: reserve, schema: schema).store
        var failure: (any Error)?
        do {
            try await replay.advance(store, to: .latest, keepingFree: (directory, reserve)) {
                progress.update("Reading the later changes", done: $0, of: $1)
            }
        } catch {
            failure = error
        }
        let index = try store.committedIndex()
        let time = series.lastTime(upTo: index) ?? SnapshotName.savedAt(snapshot) ?? restoredTime
        return LoadedState(store: store, time: time, failure: failure)
    }

    /// A recovery or an earlier restore continues the cluster in another series, which is not compared.
    private func otherSeriesNotice(after time: Timestamp) -> String? {
        let ends =
            catalog.allSeries.map { ($0.schedule, $0.segments.last?.time) }
            + catalog.snapshots.map { (SnapshotName(of: $0), SnapshotName.savedAt($0)) }
        for case (let schedule?, let end?) in ends
        where schedule != series.schedule && schedule.cluster == series.schedule.cluster && end > time {
            return "the backup continues in another backup series, '\(schedule.prefix.dropLast())'"
        }
        return nil
    }

    private func describe(_ error: any Error) -> String {
        if case KeyringError.wrongSeal = error { return "the given seal does not open the later snapshots" }
        return (error as? BackupReplay.Interruption)?.cause ?? "\(error)"
    }
}
