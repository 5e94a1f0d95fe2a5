internal import AuditRecords
internal import CommandLine
internal import Keyring
internal import Node
internal import Operator
internal import Seals
internal import State
internal import Synchronization
internal import Telemetry

struct GetBackupStatusRequest: AdminRequest {
    static let path = ["backups", "_0", "status"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> BackupStatus {
        let snapshots = try node.snapshots
        try await node.member.catchUp()
        let record = try node.store.backups.record()
        var status = BackupStatus(record, lag: try await node.member.refreshView().backupLag)
        status.scheduleBeforeRestore = try node.store.backups.scheduleBeforeRestore()
        if try node.store.permissions().ship.hold == .copy { status.isCopy = true }
        if record.schedule != nil {
            do { try await snapshots.checkTakeover(record) } catch { status.nodeProblem = "\(error)" }
        }
        return status
    }
}

/// Sets the schedule of snapshots. Those beyond `keptCount` are deleted.
struct ScheduleSnapshotsRequest: AdminRequest {
    /// 0 turns scheduled snapshots off.
    let intervalSeconds: UInt32
    let keptCount: UInt32
    /// Nil keeps the current choice.
    var isContinuous: Bool?
    /// Whether the stored value counts in place of the one above, which the command has read for a node of 0.13.0.
    var keepsInterval: Bool?
    var keepsCount: Bool?

    static let path = ["backups", "_0", "schedule"]
    /// Keeping fewer snapshots deletes the older ones.
    static let impact = AdminImpact.intended
    var auditFields: AuditFields? {
        AuditFields(
            .write, BackupsAuditAction.scheduleSnapshots,
            [
                "intervalSeconds": "\(intervalSeconds)", "keep": "\(keptCount)",
                "continuous": isContinuous.map { "\($0)" },
            ])
    }

    func answer(on node: NodeContext) async throws {
        let state = node.member.stateHandle
        try await state.merging {
            let stored = try node.store.backups.record().schedule
            guard let interval = keepsInterval == true ? stored?.intervalSeconds : intervalSeconds else {
                throw CommandFailure.noSchedule
            }
            let schedule = BackupSchedule(
                intervalSeconds: interval, keptCount: (keepsCount == true ? stored?.keptCount : nil) ?? keptCount,
                isContinuous: isContinuous ?? stored?.isContinuous ?? true)
            _ = try await state.proposeAndWait(
                .backups(.setSchedule(interval > 0 ? schedule : nil)), mergedWith: stored?.encodedTerms,
                at: WallClock.now)
        }
        try node.snapshots.vanishedSnapshot.withLock { $0 = nil }
    }
}

extension CommandFailure {
    static let noSchedule = Self("there is no schedule yet; give --every too")
}

/// Test-restores the newest scheduled snapshot.
struct DrillSnapshotRequest: AdminRequest {
    static let path = ["backups", "_0", "drill"]
    static let impact = AdminImpact.harmless
    /// A drill reads and writes the whole state, and may first have to wait for a snapshot that is being saved.
    var timeoutSeconds: Int { 7_200 }
    var auditFields: AuditFields? { AuditFields(.write, BackupsAuditAction.drillSnapshot) }

    func answer(on node: NodeContext) async throws -> SharedSnapshots.TestRestoreResult {
        let snapshots = try node.snapshots
        try await node.member.catchUp()
        let now = WallClock.now
        let drillReport: SharedSnapshots.TestRestoreResult
        let record = try node.store.backups.record()
        do { drillReport = try await snapshots.testRestore(record) } catch {
            // Record the failure cluster-wide only if the snapshot cannot be restored, not if this node merely
            // cannot reach it.
            if !(error is CancellationError), record.saveProgress.lastSuccessAt != nil,
                (try? await snapshots.check(record)) != nil
            {
                do {
                    try await node.propose(.failed(.drill, on: node.member.node.id, error), at: now)
                } catch let failure {
                    throw CommandFailure("\(error); 'conclave status' may not show this failure: \(failure)")
                }
            }
            throw CommandFailure("\(error)")
        }
        try await node.propose(.succeeded(.drill), at: now)
        return drillReport
    }
}

/// Gets the root key as wrapped by each node's seals.
struct ListRootSealsRequest: AdminRequest {
    static let path = ["backups", "_0", "seals"]
    static let impact = AdminImpact.harmless
    static let isAnsweredBeforeServing = true
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> [RootSeal] {
        try node.store.backups.rootSeals(of: node.store.keyring)
    }
}

extension NodeContext {
    var snapshots: SharedSnapshots { get throws { try capability((any SnapshotStoreOwner).self).snapshots } }

    fileprivate func propose(_ command: BackupCommand, at time: Timestamp) async throws {
        _ = try await member.stateHandle.propose(.backups(command), at: time)
    }
}
