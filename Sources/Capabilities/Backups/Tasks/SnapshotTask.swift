internal import Logging
internal import Node
internal import State
internal import Synchronization
internal import Telemetry

internal import struct Raft.NodeID

/// Saves and test-restores the scheduled snapshots while this node is the leader. ``SnapshotPlan`` decides which job is
/// due.
struct SnapshotTask: LeaderTask {
    /// The delay between checks of the schedule.
    private static let pollInterval = Swift.Duration.seconds(1)

    let node: NodeID
    let snapshots: SharedSnapshots
    let seriesGuard: SeriesGuard
    let clock: ClusterClock
    let logger: Logger

    func run(with state: StateHandle) async {
        var leadingSince = WallClock.now
        var nextEarlySnapshotAt = ContinuousClock.now
        // Limits repeats, since each failed drill causes a snapshot.
        var nextDrillRepeatAt = ContinuousClock.now
        // No job starts until this is committed. Otherwise the last one would still look due, and repeated saves would
        // push out all older snapshots.
        var pendingResult: (command: BackupCommand, at: Timestamp, seriesStart: Timestamp?)?
        await PeriodicTask("schedule snapshots", state, logger).run {
            if let result = pendingResult {
                // The result of an earlier series would name a snapshot that the current one lacks.
                if try snapshots.store.backups.record().scheduledAt == result.seriesStart {
                    _ = try await state.propose(.backups(result.command), at: result.at)
                }
                pendingResult = nil
                await state.waitUntilVisibleOrStalled()
                return .zero
            }
            let now = WallClock.now
            // The clock may have been set back.
            leadingSince = min(leadingSince, now)
            let backups = try snapshots.store.backups.record()
            // Require a confirmed clock, because a snapshot is named by its time and displaces an older one.
            guard clock.verdict(on: now) == .confirmed,
                let work = SnapshotPlan.nextJob(
                    backups, at: now, leadingSince: leadingSince,
                    needsSnapshot: .now >= nextEarlySnapshotAt && needsSnapshot(backups),
                    mayRepeatDrill: .now >= nextDrillRepeatAt)
            else { return Self.pollInterval }
            let startedAt = ContinuousClock.now
            guard let command = try await perform(work, backups, at: now, with: state) else { return .zero }
            pendingResult = (command, now, backups.scheduledAt)
            if work == .drill, backups.drillProgress.failure != nil { nextDrillRepeatAt = .now + .seconds(3_600) }
            // If the store is slower than the writes, gaps recur. Snapshots then take at most a quarter of the time.
            if work == .save { nextEarlySnapshotAt = .now + (.now - startedAt) * 3 }
            return .zero
        }
    }

    private func needsSnapshot(_ backups: BackupRecord) -> Bool {
        if let lost = snapshots.lostSnapshot.withLock({ $0 }), lost == snapshots.newestSnapshotName(backups) {
            return true
        }
        guard let keys = try? snapshots.keyringVersion() else { return false }
        return snapshots.shippingStatus.needsSnapshot(backups, keys: keys)
    }

    /// - Returns: The command that records the result; nil if the cluster has started another series instead.
    /// - Throws: `CancellationError` if this node is no longer the leader.
    private func perform(_ work: BackupJob, _ backups: BackupRecord, at now: Timestamp, with state: StateHandle)
        async throws -> BackupCommand?
    {
        do {
            switch work {
            case .save:
                let report = try await snapshots.save(backups, at: now) {
                    try await seriesGuard.admitWrites(to: $0, with: state)
                }
                guard let report else { return nil }
                logger.notice(
                    "saved a snapshot and read it back",
                    metadata: ["file": "\(report.file)", "secrets": "\(report.secrets)", "bytes": "\(report.bytes)"])
            case .drill:
                let result = try await snapshots.testRestore(backups)
                logger.notice(
                    "restored the newest snapshot as a test",
                    metadata: ["file": "\(result.file)", "secrets": "\(result.secrets)", "values": "\(result.values)"])
            }
            return .succeeded(work)
        } catch let error as CancellationError {
            throw error
        } catch {
            logger.error(
                "\(work == .save ? "no snapshot was saved" : "the newest snapshot was not proved")",
                metadata: ["error": "\(error)"])
            return .failed(work, on: node, error)
        }
    }
}
