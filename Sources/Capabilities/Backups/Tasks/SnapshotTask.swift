internal import Logging
internal import Node
internal import State
internal import Telemetry

internal import struct Raft.NodeID

/// Saves and test-restores the scheduled snapshots while this node is the leader. ``SnapshotPlan`` decides which job is
/// due.
struct SnapshotTask: LeaderTask {
    /// The delay between checks of the schedule.
    private static let pollInterval = Swift.Duration.seconds(1)

    let node: NodeID
    let snapshots: SharedSnapshots
    let clock: ClusterClock
    let logger: Logger

    func run(with state: StateHandle) async {
        var leadingSince = WallClock.now
        var nextEarlySnapshotAt = ContinuousClock.now
        while !Task.isCancelled {
            let now = WallClock.now
            // The clock may have been set back.
            leadingSince = min(leadingSince, now)
            // Require a confirmed clock, because a snapshot is named by its time and displaces an older one.
            guard clock.verdict(on: now) == .confirmed, let backups = try? snapshots.store.backups(),
                let work = SnapshotPlan.nextJob(
                    backups, at: now, leadingSince: leadingSince,
                    needsSnapshot: .now >= nextEarlySnapshotAt && needsSnapshot(backups))
            else {
                await state.sleep(Self.pollInterval)
                continue
            }
            let startedAt = ContinuousClock.now
            guard let resultCommand = await perform(work, backups, at: now) else { return }
            // If the store is slower than the writes, gaps recur. Snapshots then take at most a quarter of the time.
            if work == .save { nextEarlySnapshotAt = .now + (.now - startedAt) * 3 }
            // Retry until the result is committed. Otherwise the job would still look due, and repeated saves would
            // push out all older snapshots.
            while (try? await state.propose(.backups(resultCommand), at: now)) == nil, !Task.isCancelled {
                await state.sleep(Self.pollInterval)
            }
            await state.waitUntilVisibleOrStalled()
        }
    }

    private func needsSnapshot(_ backups: BackupRecord) -> Bool {
        (try? snapshots.keyringVersion()).map { snapshots.shippingStatus.needsSnapshot(backups, keys: $0) } ?? false
    }

    /// - Returns: The command that records the result; nil if this node is no longer the leader.
    private func perform(_ work: BackupJob, _ backups: BackupRecord, at now: Timestamp) async -> BackupCommand? {
        do {
            switch work {
            case .save:
                let report = try await snapshots.save(backups, at: now)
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
        } catch is CancellationError {
            return nil
        } catch {
            logger.error(
                "\(work == .save ? "no snapshot was saved" : "the newest snapshot was not proved")",
                metadata: ["error": "\(error)"])
            return .failed(work, on: node, error)
        }
    }
}
