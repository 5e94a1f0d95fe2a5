internal import CommandLine
internal import Keyring
internal import Logging
internal import Node
internal import Operator
internal import State
internal import Synchronization
internal import Telemetry

internal import struct Raft.NodeID

/// Manages the scheduled snapshots in the store that the nodes of a cluster share. Thread-safe.
final class SharedSnapshots: Sendable {
    /// Setup instructions that the backup findings put before their suggested command if a node has no snapshot store.
    static let directoryAdvice =
        "Set snapshot-directory or snapshot-url to the same place on every node, and restart each node "
        + "(with the Helm chart, only set backups.s3.url or backups.existingClaim). Then: "

    /// Far more than the leader stores between two checks of the ``SeriesGuard``.
    private static let ownFilesMax = 256

    let member: ClusterMember
    let store: StateStore
    let shippingStatus = ShippingStatus()
    let settings: BackupSettings
    private let logger: Logger
    /// Why cleanup failed during this node's last save, and the time of that snapshot.
    private let pruningFailure = Mutex<(at: Timestamp, reason: String)?>(nil)
    /// The labels that this node knows to be in the store.
    private let storedLabel = Mutex<(schedule: SnapshotName, label: TimelineLabel, writer: WriterLabel?)?>(nil)
    private let ownFiles = Mutex<[String]>([])
    /// When this node last proved that it can write to the store; nil if its last probe failed.
    private let lastWriteProbe = Mutex<ContinuousClock.Instant?>(nil)
    /// The series in which the ``SeriesGuard`` of this leadership has found no foreign file.
    let checkedSeries = Mutex<SnapshotName?>(nil)
    /// The last snapshot that this node has saved or verified.
    let verifiedSnapshot = Mutex<(name: String, byteCount: Int)?>(nil)
    /// While this snapshot is the newest, another is due ahead of the schedule.
    let lostSnapshot = Mutex<String?>(nil)
    /// The newest recorded snapshot, if this node's first check found none of its series. Nil once they are back, or
    /// the operator has set the schedule here.
    let vanishedSnapshot = Mutex<String?>(nil)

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

    /// The last segments and snapshots that this node has stored, or tried to, oldest first.
    var recentOwnFiles: [String] { ownFiles.withLock { $0 } }

    func willStore(_ name: String) { ownFiles.withLock { $0 = $0.suffix(Self.ownFilesMax - 1) + [name] } }

    func mayWrite(to schedule: SnapshotName) throws -> Bool {
        let backups = try store.backups.record()
        return try checkedSeries.withLock { $0 == schedule } && namingScheme(backups) == schedule
            && !store.backups.predatesRevert(backups)
    }

    func mayPrune(_ schedule: SnapshotName) throws -> Bool {
        try mayWrite(to: schedule) && store.permissions().pruneBackups.isAllowed
    }

    func requireSnapshotStore() throws -> any SnapshotStore { try settings.requireStore() }

    /// Checks that this node could take over the backup: it reads the newest snapshot, and a follower also writes.
    func checkTakeover(_ backups: BackupRecord) async throws {
        let probedAt = lastWriteProbe.withLock { $0 }
        do {
            try await check(backups)
            let snapshotStore = try requireSnapshotStore()
            // The leader's own files are its proof.
            guard member.lastView?.leader?.id != member.node.id.raw else { return }
            if let probedAt, .now < probedAt + snapshotStore.writeProbeInterval { return }
            try await snapshotStore.checkWritable("probe-\(store.keyring.clusterID)-node-\(member.node.id.raw)")
            lastWriteProbe.withLock { $0 = .now }
        } catch {
            lastWriteProbe.withLock { $0 = nil }
            throw error
        }
    }

    /// Checks that this node can use the store, and read the newest snapshot.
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
    ///
    /// - Parameter checkSeries: Runs the ``SeriesGuard``.
    /// - Returns: Nil if that has started another series.
    func save(_ backups: BackupRecord, at time: Timestamp, checkSeries: (SnapshotName) async throws -> Bool)
        async throws -> SnapshotReport?
    {
        try await requireReachableStore(backups)
        guard let schedule = backups.schedule, let names = namingScheme(backups) else {
            throw CommandFailure("the schedule of snapshots has ended")
        }
        let snapshotStore = try requireSnapshotStore()
        var checkFailure: String?
        do { guard try await checkSeries(names) else { return nil } } catch {
            if try !mayWrite(to: names) {
                // A store that cannot be listed still gets its snapshots, unless they need a label.
                guard try TimelineLabel(store.timeline()) == .original,
                    await !canList(names, in: snapshotStore, withChanges: schedule.isContinuous)
                else { throw error }
                checkFailure = "\(error); the leader cannot check for reverted machines either"
            }
        }
        let name = names.fileName(at: time)
        willStore(name)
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
        try await storeLabels(in: names)
        let keys = try keyringVersion()
        let beganAt = Mutex(time)
        await member.node.applier.commitAppliedEntries(timeoutSeconds: 10)
        let summary = try await snapshotStore.save(name) { [store, settings] path in
            try store.backups.save(
                to: path, scratchDirectory: DataDirectory(path: settings.dataDirectory).snapshotDirectory,
                seal: store.keyring.seals.map(\.label) == [.initial] ? try SealKey(keyFile: settings.sealKeyFile) : nil,
                keepingFree: settings.reserveFreeByteCount
            ) { beganAt.withLock { $0 = WallClock.now } }
        }
        verifiedSnapshot.withLock { $0 = (name, Int(summary.fileByteCount)) }
        if backups.isShipping {
            let position = summary.head.header.position
            var base = BaseName(
                index: position.appliedIndex, time: beganAt.withLock { $0 }, savedAt: time, keys: keys,
                snapshotByteCount: Int(summary.fileByteCount))
            let content = LogSegment(lastIndex: base.index, entries: [], stateHash: position.stateHash)
                .sealed(as: base.text(in: names), with: store.keyring)
            base.byteCount = content.count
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
        pruningFailure.withLock {
            $0 = (checkFailure ?? pruneFailure ?? discardFailure).map { (time, $0) }
        }
        return SnapshotReport(summary, file: snapshotStore.address(of: name))
    }

    private func canList(_ series: SnapshotName, in reader: any BackupReader, withChanges: Bool) async -> Bool {
        do {
            _ = try await reader.list(series.prefix)
            if withChanges { _ = try await BackupSeries(labelsOf: series, in: reader) }
            return true
        } catch { return false }
    }

    /// Stores the cluster's labels unless the store has them. Call it before storing any of the cluster's data.
    func storeLabels(in schedule: SnapshotName) async throws {
        // The index is read first, so that an outdated label never sorts after the one that replaces it.
        let index = try store.committedIndex()
        let label = TimelineLabel(try store.timeline())
        let writer: WriterLabel? = try store.backups.foreignWriter().map { $0.isDismissed ? .confirmed : .contested }
        // A series that the cluster is leaving keeps its labels.
        guard label != .original || writer != nil, try mayWrite(to: schedule),
            storedLabel.withLock({ $0.map { $0 != (schedule, label, writer) } ?? true })
        else { return }
        let snapshotStore = try requireSnapshotStore()
        let stored = try await BackupSeries(labelsOf: schedule, in: snapshotStore)
        if label != .original, stored.label != label {
            try await snapshotStore.putChangeFile(label.text(in: schedule, at: index), [])
        }
        if let writer, stored.writerLabel != writer {
            try await snapshotStore.putChangeFile(writer.text(in: schedule, at: index), [])
        }
        storedLabel.withLock { $0 = (schedule, label, writer) }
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
        } catch let probeFailure
            where probeFailure is CommandFailure || probeFailure is OwnerMismatch || probeFailure is ArchivedFile
        {
            // The last snapshot may be unreadable in a store that works, for example because its key is disabled.
            guard (try? await requireSnapshotStore().checkReachable()) != nil else { throw probeFailure }
            logger.warning("\(probeFailure)")
        }
    }

    private func deleteOldSnapshots(
        _ scheme: SnapshotName, in snapshotStore: any SnapshotStore, by schedule: BackupSchedule, upTo newest: String
    ) async throws {
        guard try mayPrune(scheme) else { return }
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
        guard hasEarlyOnes || !datedAhead.isEmpty, let series = try? await BackupSeries(scheme, in: reader) else {
            return oldest
        }
        // Only a snapshot that the changes reach from an earlier one is redundant.
        let intactNames = Set(names).subtracting(series.damagedSnapshots(in: listing))
        let reachable = series.chains(snapshots: intactNames).flatMap { $0.bases.dropFirst() }
        let reachableNames = Set(reachable.map { scheme.fileName(at: $0.savedAt) })
        let obsolete = scheme.obsoleteFiles(
            of: names, keeping: count, upTo: newest, intervalSeconds: seconds, isRedundant: reachableNames.contains)
        // A snapshot that a wrong clock has named goes once enough others follow it in the log.
        let keptIndexes = intactNames.subtracting(obsolete).compactMap { series.base(of: $0)?.index }
        return obsolete
            + datedAhead.filter { name in
                series.base(of: name).map { base in keptIndexes.count { $0 > base.index } >= count } ?? false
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
                    "Let the nodes list and delete files in the store; in S3, allow s3:ListBucket, s3:DeleteObject, "
                    + "s3:ListBucketMultipartUploads and s3:AbortMultipartUpload. "
                    + "The leader retries with each snapshot, every \(DurationText.text(Int64(schedule.intervalSeconds)))."
            )
        ]
    }
}
