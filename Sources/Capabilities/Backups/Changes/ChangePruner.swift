internal import Files
internal import Logging
internal import State

/// Deletes the files of changes that precede the oldest verified snapshot, after each snapshot that this leader saves.
///
/// It has a task of its own, since deleting thousands of objects takes minutes.
struct ChangePruner: LeaderTask {
    private static let pollInterval = Duration.seconds(1)

    let snapshots: SharedSnapshots
    let logger: Logger

    func run(with state: StateHandle) async {
        var prunedAt = try? snapshots.store.backups.record().saveProgress.lastSuccessAt
        await PeriodicTask("delete old changes from the backup", state, logger).run(every: Self.pollInterval) {
            let backups = try snapshots.store.backups.record()
            guard backups.schedule != nil, let savedAt = backups.saveProgress.lastSuccessAt, savedAt != prunedAt,
                try snapshots.namingScheme(backups).map(snapshots.mayPrune) == true
            else { return }
            prunedAt = savedAt
            do { try await prune(backups) } catch {
                guard !Task.isCancelled else { return }
                logger.warning("old changes cannot be deleted", metadata: ["error": "\(error)"])
                snapshots.recordPruningFailure("\(error)", afterSnapshotAt: savedAt)
            }
        }
    }

    private func prune(_ backups: BackupRecord) async throws {
        guard let schedule = snapshots.namingScheme(backups) else { return }
        let snapshotStore = try snapshots.requireSnapshotStore()
        // Snapshots are listed last: each is stored before its base, so a listed base never seems to lack it.
        let names = try await snapshotStore.listChangeFiles(schedule.prefix, after: "").map(\.name)
        let snapshotNames = Set(try await snapshotStore.list(schedule.prefix).map(\.name))
        // A crash may leave a temporary file, which is deleted once a later file is obsolete.
        let temporaryFiles = names.filter { DurableFile.targetName(ofTemporary: $0) != nil }
        var obsoleteNames = BackupSeries(schedule, names: names).obsoleteFiles(
            snapshots: snapshotNames, isShipping: backups.isShipping)
        if let lastObsolete = obsoleteNames.max() {
            obsoleteNames += temporaryFiles.filter { $0 < lastObsolete }
        }
        try await obsoleteNames.attemptEach(snapshotStore.deleteChangeFile)
    }
}
