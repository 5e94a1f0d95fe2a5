internal import CommandLine
internal import Keyring
internal import Logging
internal import Node
internal import Operator
internal import State
internal import Synchronization
internal import Telemetry

/// Manages the scheduled snapshots in the store that the nodes of a cluster share. Thread-safe.
final class SharedSnapshots: Sendable {
    /// Setup instructions that the backup findings put before their suggested command if a node has no snapshot store.
    static let directoryAdvice =
        "Set snapshot-directory or snapshot-url to the same place on every node, and restart each node "
        + "(with the Helm chart, only set backups.s3.url or backups.existingClaim). Then: "

    let member: ClusterMember
    let store: StateStore
    let shippingStatus = ShippingStatus()
    let settings: BackupSettings
    private let logger: Logger
    /// Why cleanup failed during this node's last save, and the time of that snapshot.
    private let pruningFailure = Mutex<(at: Timestamp, reason: String)?>(nil)
    /// The label that this node knows to be in the store.
    private let storedLabel = Mutex<(schedule: SnapshotName, label: TimelineLabel)?>(nil)
    /// The last snapshot that this node has saved or verified.
    let verifiedSnapshot = Mutex<(name: String, byteCount: Int)?>(nil)
    /// While this snapshot is the newest, another is due ahead of the schedule.
    let lostSnapshot = Mutex<String?>(nil)

    init(member: ClusterMember, store: StateStore, settings: BackupSettings, logger: Logger) {
        self.member = member
        self.store = store
        self.settings = settings
        self.logger = logger
    }

    /// Returns the naming scheme of the current or most recent schedule; nil if there has never been one.
    func namingScheme(_ backups: BackupRecord) -> SnapshotName? {
        backups.scheduledAt.map { SnapshotName(cluster: store.keyring.clusterID, scheduledAt: $0) }
    }

    /// The name of the snapshot that the cluster saved last; nil before the first.
    func newestSnapshotName(_ backups: BackupRecord) -> String? {
        backups.saveProgress.lastSuccessAt.flatMap { namingScheme(backups)?.fileName(at: $0) }
    }

    func requireSnapshotStore() throws -> any SnapshotStore {
        guard let snapshotStore = settings.store else {
            throw CommandFailure(
                "this node has no snapshot-directory and no snapshot-url; name the same place in the configuration of every node, and restart it"
            )
        }
        return snapshotStore
    }

    /// Checks that this node could save a snapshot as the leader, and that it sees the newest one.
    ///
    /// - Throws: ``CommandFailure`` with the reason.
    func check(_ backups: BackupRecord) async throws {
        guard let missing = try await probeNewest(backups) else { return }
        // After a mount, for example, the changes that were shipped may be gone too.
        shippingStatus.storeDidChange()
        throw missing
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
            "the newest snapshot is not here, '\(snapshotStore.address(of: name))'; \(snapshotStore.missingSnapshotHint)"
        )
    }

    /// Saves this node's current state, reads the snapshot back, and deletes snapshots beyond the retention count.
    func save(_ backups: BackupRecord, at time: Timestamp) async throws -> SnapshotReport {
        try await requireReachableStore(backups)
        guard let schedule = backups.schedule, let names = namingScheme(backups) else {
            throw CommandFailure("the schedule of snapshots has ended")
        }
        let snapshotStore = try requireSnapshotStore()
        let name = names.fileName(at: time)
        // Discard only older uploads: a node that has lost the leadership must not abort the next leader's upload.
        let discardFailure = await cleanUp {
            try await snapshotStore.discardUnfinished(names.prefix) { names.isInSchedule($0) && $0 < name }
        }
        // Prune before saving too, since the operator may have lowered the count because the disk is full. Leftovers of
        // a failed attempt do not count as kept.
        if let previousName = newestSnapshotName(backups) {
            _ = await cleanUp {
                try await deleteOldSnapshots(
                    names, in: snapshotStore, by: schedule, upTo: min(previousName, name))
            }
        }
        try Task.checkCancellation()
        forgetStoredLabel()
        try await storeLabel(in: names)
        let statesSizes = try store.level() >= .v0_11
        let keys = try keyringVersion()
        let beganAt = Mutex(time)
        let summary = try await snapshotStore.save(name) { [store, settings] path in
            try store.backups.save(
                to: path, scratchDirectory: DataDirectory(path: settings.dataDirectory).snapshotDirectory,
                seal: store.keyring.seals.map(\.label) == [.initial] ? try SealKey(keyFile: settings.sealKeyFile) : nil,
                keepingFree: settings.reserveFreeByteCount
            ) { beganAt.withLock { $0 = WallClock.now } }
        }
        verifiedSnapshot.withLock { $0 = (name, Int(summary.fileByteCount)) }
        if try store.backups.isShipping(backups) {
            let position = summary.head.header.position
            var base = BaseName(
                index: position.appliedIndex, time: beganAt.withLock { $0 }, savedAt: time, keys: keys,
                snapshotByteCount: statesSizes ? Int(summary.fileByteCount) : nil)
            let content = LogSegment(lastIndex: base.index, entries: [], stateHash: position.stateHash)
                .sealed(as: base.text(in: names), with: store.keyring)
            if statesSizes { base.byteCount = content.count }
            // The snapshot counts as saved even if its base is refused. The shipper retries that, and reports the failure.
            let isStored = (try? await snapshotStore.putChangeFile(base.text(in: names), content)) != nil
            try Task.checkCancellation()
            shippingStatus.update(names) {
                if isStored { $0.recordBase(base) } else { $0.pendingBase = (base, content) }
            }
        }
        let pruneFailure = await cleanUp {
            try await deleteOldSnapshots(names, in: snapshotStore, by: schedule, upTo: name)
        }
        pruningFailure.withLock { $0 = (pruneFailure ?? discardFailure).map { (time, $0) } }
        return SnapshotReport(summary, file: snapshotStore.address(of: name))
    }

    /// Stores the cluster's ``TimelineLabel`` unless the store has it. Call it before storing any of the cluster's data.
    func storeLabel(in schedule: SnapshotName) async throws {
        // The index is read first, so that an outdated label never sorts after the one that replaces it.
        let index = try store.committedIndex()
        let label = TimelineLabel(try store.timeline())
        guard label != .original, storedLabel.withLock({ $0?.schedule != schedule || $0?.label != label }) else {
            return
        }
        let snapshotStore = try requireSnapshotStore()
        let files = try await snapshotStore.listChangeFiles(schedule.changeFilePrefix(TimelineLabel.kind), after: "")
        if Timeline(schedule, files: files).label != label {
            try await snapshotStore.putChangeFile(label.text(in: schedule, at: index), [])
        }
        storedLabel.withLock { $0 = (schedule, label) }
    }

    func forgetStoredLabel() { storedLabel.withLock { $0 = nil } }

    /// Makes the leader ship the entries up to `index` without delay.
    func flush(through index: UInt64) async {
        guard member.lastView?.leader?.backup?.restorableIndex ?? 0 < index else { return }
        // Error ignored: the caller waits for the entries, and reports a lagging backup.
        _ = try? await member.stateHandle.propose(.backups(.flush))
    }

    func keyringVersion() throws -> KeyringVersion {
        KeyringVersion(store.keyring, seals: try store.backups.seals(on: member))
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
        _ scheme: SnapshotName, in snapshotStore: any SnapshotStore, by schedule: BackupSchedule, upTo newest: String
    ) async throws {
        var failures: [CommandFailure] = []
        let deadline = ContinuousClock.now + .seconds(10)
        for name in try await obsoleteSnapshots(scheme, in: snapshotStore, by: schedule, upTo: newest) {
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

    private func obsoleteSnapshots(
        _ scheme: SnapshotName, in reader: any BackupReader, by schedule: BackupSchedule, upTo newest: String
    ) async throws -> [String] {
        let listing = try await reader.list(scheme.prefix)
        let names = listing.map(\.name)
        let count = Int(schedule.keptCount)
        let oldest = scheme.obsoleteFiles(of: names, keeping: count, upTo: newest)
        let seconds = schedule.intervalSeconds
        let datedAhead = names.filter { scheme.isInSchedule($0) && $0 > newest }
        let hasEarlyOnes =
            scheme.obsoleteFiles(of: names, keeping: count, upTo: newest, intervalSeconds: seconds) != oldest
        guard hasEarlyOnes || !datedAhead.isEmpty, let timeline = try? await Timeline(scheme, in: reader) else {
            return oldest
        }
        // Only a snapshot that the changes reach from an earlier one is redundant.
        let intactNames = Set(names).subtracting(timeline.damagedSnapshots(in: listing))
        let reachable = timeline.chains(snapshots: intactNames).flatMap { $0.bases.dropFirst() }
        let reachableNames = Set(reachable.map { scheme.fileName(at: $0.savedAt) })
        let obsolete = scheme.obsoleteFiles(
            of: names, keeping: count, upTo: newest, intervalSeconds: seconds, isRedundant: reachableNames.contains)
        // A snapshot that a wrong clock has named goes once enough others follow it in the log.
        let keptIndexes = intactNames.subtracting(obsolete).compactMap { timeline.base(of: $0)?.index }
        return obsolete
            + datedAhead.filter { name in
                timeline.base(of: name).map { base in keptIndexes.count { $0 > base.index } >= count } ?? false
            }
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

    func recordPruningFailure(_ reason: String, afterSnapshotAt time: Timestamp) {
        pruningFailure.withLock { if $0?.at != time { $0 = (time, reason) } }
    }

    /// Reports a failed cleanup, but only on the node that saved the newest snapshot.
    func pruningFindings(_ backups: BackupRecord) -> [Finding] {
        guard let schedule = backups.schedule, let (time, reason) = pruningFailure.withLock({ $0 }),
            time == backups.saveProgress.lastSuccessAt
        else { return [] }
        return [
            Finding(
                BackupsFindingCode.backupNotPruned, text: "Old snapshots or unfinished uploads pile up: \(reason).",
                advice:
                    "Fix the cause. The leader retries with each snapshot, every \(DurationText.text(Int64(schedule.intervalSeconds)))."
            )
        ]
    }
}
