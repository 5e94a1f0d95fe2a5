internal import CommandLine
internal import Keyring
internal import Logging
internal import Node
internal import Operator
internal import Seals
internal import State
internal import Synchronization

/// Manages the scheduled snapshots in the store that the nodes of a cluster share. Thread-safe.
final class SharedSnapshots: Sendable {
    /// The result of a test restore.
    struct TestRestoreResult: Codable, Sendable {
        var file: String
        var secrets: Int
        var values: Int
    }

    /// Part of the error text of a node without a snapshot store. The cluster records a failure only as text, so other
    /// nodes recognize this cause by these words.
    static let noDirectoryMessage = "this node has no snapshot-directory"
    /// Setup instructions that the backup findings put before their suggested command if a node has no snapshot store.
    static let directoryAdvice =
        "Set snapshot-directory or snapshot-url to the same place on every node, and restart each node "
        + "(with the Helm chart, only set backups.s3.url or backups.existingClaim). Then: "

    let store: StateStore
    let settings: BackupSettings
    private let logger: Logger
    /// Why cleanup failed during this node's last save, and the time of that snapshot.
    private let pruningFailure = Mutex<(at: Timestamp, reason: String)?>(nil)

    init(store: StateStore, settings: BackupSettings, logger: Logger) {
        self.store = store
        self.settings = settings
        self.logger = logger
    }

    /// Returns the naming scheme of the current or most recent schedule; nil if there has never been one.
    private func namingScheme(_ backups: BackupRecord) -> SnapshotName? {
        backups.scheduledAt.map { SnapshotName(cluster: store.keyring.clusterID, scheduledAt: $0) }
    }

    /// The name of the snapshot that the cluster saved last; nil before the first.
    private func newestSnapshotName(_ backups: BackupRecord) -> String? {
        backups.saveProgress.lastSuccessAt.flatMap { namingScheme(backups)?.fileName(at: $0) }
    }

    private func requireSnapshotStore() throws -> any SnapshotStore {
        guard let snapshotStore = settings.store else {
            throw CommandFailure(
                description:
                    "\(Self.noDirectoryMessage) and no snapshot-url; name the same place in the configuration of every node, and restart it"
            )
        }
        return snapshotStore
    }

    /// Checks that this node could save a snapshot as the leader, and that it sees the newest one.
    ///
    /// - Throws: ``CommandFailure`` with the reason.
    func check(_ backups: BackupRecord) async throws {
        if let missing = try await probeNewest(backups) { throw missing }
    }

    /// - Returns: An error to report if the store answers but lacks the newest snapshot; otherwise nil.
    private func probeNewest(_ backups: BackupRecord) async throws -> CommandFailure? {
        let snapshotStore = try requireSnapshotStore()
        guard let name = newestSnapshotName(backups) else {
            try await snapshotStore.checkReachable()
            return nil
        }
        if try await snapshotStore.contains(name) { return nil }
        return CommandFailure(
            description:
                "the newest snapshot is not here, '\(snapshotStore.address(of: name))'; \(snapshotStore.missingSnapshotHint)"
        )
    }

    /// Saves this node's current state, reads the snapshot back, and deletes snapshots beyond the retention count.
    func save(_ backups: BackupRecord, at time: Timestamp) async throws -> SnapshotReport {
        try await requireReachableStore(backups)
        guard let schedule = backups.schedule, let names = namingScheme(backups) else {
            throw CommandFailure(description: "the schedule of snapshots has ended")
        }
        let snapshotStore = try requireSnapshotStore()
        let name = names.fileName(at: time)
        let retentionCount = Int(schedule.keptCount)
        // Discard only older uploads: a node that has lost the leadership must not abort the next leader's upload.
        let discardFailure = await cleanUp {
            try await snapshotStore.discardUnfinished(names.prefix) { names.isInSchedule($0) && $0 < name }
        }
        // Prune before saving too, since the operator may have lowered the count because the disk is full. Leftovers of
        // a failed attempt do not count as kept.
        if let previousName = newestSnapshotName(backups) {
            _ = await cleanUp {
                try await deleteOldSnapshots(
                    names, in: snapshotStore, keeping: retentionCount, upTo: min(previousName, name))
            }
        }
        try Task.checkCancellation()
        let summary = try await snapshotStore.save(name) { [store, settings] path in
            try store.saveBackup(
                to: path, scratchDirectory: DataDirectory(path: settings.dataDirectory).snapshotDirectory,
                seal: store.keyring.seals.map(\.label) == [.initial] ? try SealKey(keyFile: settings.sealKeyFile) : nil,
                keepingFree: settings.reserveFreeByteCount)
        }
        let pruneFailure = await cleanUp {
            try await deleteOldSnapshots(names, in: snapshotStore, keeping: retentionCount, upTo: name)
        }
        pruningFailure.withLock { $0 = (pruneFailure ?? discardFailure).map { (time, $0) } }
        return SnapshotReport(summary, file: snapshotStore.address(of: name))
    }

    /// Throws if the store does not answer. Only warns if the newest snapshot is missing or unreadable.
    private func requireReachableStore(_ backups: BackupRecord) async throws {
        do {
            // A snapshot in the wrong place is better than none.
            if let missing = try await probeNewest(backups) { logger.warning("\(missing)") }
        } catch let probeFailure as CommandFailure {
            // The last snapshot may be unreadable in a store that works, for example because its key is disabled.
            guard (try? await requireSnapshotStore().checkReachable()) != nil else { throw probeFailure }
            logger.warning("\(probeFailure)")
        }
    }

    private func deleteOldSnapshots(
        _ scheme: SnapshotName, in snapshotStore: any SnapshotStore, keeping count: Int, upTo newest: String
    ) async throws {
        var failures: [CommandFailure] = []
        let deadline = ContinuousClock.now + .seconds(10)
        for name in scheme.obsoleteFiles(
            of: try await snapshotStore.list(scheme.prefix).map(\.name), keeping: count, upTo: newest)
        {
            do {
                try await snapshotStore.delete(name)
                logger.info("deleted an old snapshot", metadata: ["file": "\(snapshotStore.address(of: name))"])
            } catch let failure as CommandFailure {
                // One undeletable snapshot must not stop pruning, but a store that refuses everything or hangs must not
                // delay the save.
                failures.append(failure)
                if failures.count == 10 || .now > deadline { break }
            }
        }
        if let first = failures.first { throw first }
    }

    /// - Returns: The error text if the cleanup failed. Such a failure does not prevent saving.
    private func cleanUp(_ work: () async throws -> Void) async -> String? {
        do {
            try await work()
            return nil
        } catch {
            if !Task.isCancelled { logger.warning("old snapshots cannot be deleted", metadata: ["error": "\(error)"]) }
            return "\(error)"
        }
    }

    /// Reports a failed cleanup, but only on the node that saved the newest snapshot.
    func pruningFindings(_ backups: BackupRecord) -> [Finding] {
        guard let schedule = backups.schedule, let (time, reason) = pruningFailure.withLock({ $0 }),
            time == backups.saveProgress.lastSuccessAt
        else { return [] }
        return [
            Finding(
                "backup-not-pruned", .warning, text: "Old snapshots or unfinished uploads pile up: \(reason).",
                advice:
                    "Fix the cause. The leader retries with each snapshot, every \(DurationText.text(Int64(schedule.intervalSeconds)))."
            )
        ]
    }

    /// Restores the newest snapshot into scratch space in this node's data directory, and checks that it is complete.
    func testRestore(_ backups: BackupRecord) async throws -> TestRestoreResult {
        try await check(backups)
        guard let name = newestSnapshotName(backups) else {
            let cause =
                switch (backups.schedule, backups.saveProgress.failure) {
                case (nil, _): "schedule snapshots with 'conclave operator snapshot schedule --every 6h'"
                case (_, let failure?): "the last try failed: \(failure.reason)"
                case (_, nil): "try again when the first one is saved"
                }
            throw CommandFailure(description: "the cluster has saved no snapshot yet; \(cause)")
        }
        let snapshot = try await requireSnapshotStore().fetch(name)
        do {
            let sealedKeyrings = try await SharedDirectory.runSerially { try Backup.keyrings(path: snapshot.path) }
            let key = await SealKeyProvider(keyFile: settings.sealKeyFile, clusterID: store.keyring.clusterID).key(
                among: store.keyring.seals, opening: sealedKeyrings)
            return try await SharedDirectory.runSerially { [store, settings] in
                // Open it with a seal, as a real restore does. A node that joined later, or has only shares, falls back
                // to the cluster's keys.
                let backup = try Backup(path: snapshot.path, seal: key, fallback: store.keyring)
                let result = try backup.drill(
                    in: settings.dataDirectory, keepingFree: settings.reserveFreeByteCount, schema: store.schema)
                return TestRestoreResult(file: snapshot.address, secrets: result.secretCount, values: result.valueCount)
            }
        } catch let error as SnapshotError {
            throw CommandFailure(description: "'\(snapshot.address)' cannot be restored: \(error)")
        } catch let error as DrillFailure {
            throw DrillFailure(description: error.description.replacing(snapshot.path, with: snapshot.address))
        }
    }
}
