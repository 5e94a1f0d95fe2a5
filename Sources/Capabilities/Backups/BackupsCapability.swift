package import API
package import ArgumentParser
internal import AuditRecords
package import CommandLine
internal import Logging
internal import Node
package import Operator
internal import Raft
internal import RecoveryRules
package import State
internal import Synchronization
internal import Telemetry

/// Saves snapshots and every change to files or S3, tests that they can be restored, and restores them.
package struct BackupsCapability<Main: Program>: Capability, SnapshotStoreOwner {
    package static var stateDescription: StateDescription { BackupsState.description }
    package static var services: [Service] { [.adminQueries(ListSnapshots.self, DescribeBackups.self)] }
    package static var auditActions: [any DocumentedAuditAction] { BackupsAuditAction.allCases }
    package static var findingCodes: [any FindingCode] { BackupsFindingCode.allCases }
    package static var limits: [LimitSection] { BackupsLimits.sections }
    package static var commands: [any ParsableCommand.Type] { [] }
    package static var operatorCommands: [any ParsableCommand.Type] {
        [SnapshotCommands.Group<Main>.self, UndoCommand<Main>.self]
    }

    package static var adminRequests: [any AdminRequest.Type] {
        [
            ListSnapshots.adminRequest, GetBackupStatusRequest.self, ScheduleSnapshotsRequest.self,
            DrillSnapshotRequest.self, ListRootSealsRequest.self, ProposeRestoreRequest.self, LocateBackupRequest.self,
            ListSnapshotFilesRequest.self, ReadSnapshotFileRequest.self, ListChangeFilesRequest.self,
            ReadChangeFileRequest.self, CompareRestoreAccessRequest.self,
        ]
    }

    private let node: NodeContext
    let snapshots: SharedSnapshots
    private let seriesGuard: SeriesGuard
    private let storeMonitor: SnapshotStoreMonitor
    private let verifier: BackupVerifier
    private let storeMonitorTask: Task<Void, Never>

    package var witness: BackupWitness { BackupWitness(snapshots: snapshots) }

    package static func readSettings(from source: SettingsSource, _ shared: inout SharedSettings) throws(CommandFailure)
        -> BackupSettings
    {
        try BackupSettings(
            source, dataDirectory: shared.dataDirectory, sealKeyFile: shared.sealKeyFile,
            reserveFreeByteCount: shared.reserveFreeByteCount)
    }

    package init(on node: NodeContext, early settings: BackupSettings) {
        self.node = node
        snapshots = SharedSnapshots(member: node.member, store: node.store, settings: settings, logger: node.logger)
        seriesGuard = SeriesGuard(snapshots: snapshots, logger: node.logger)
        storeMonitor = SnapshotStoreMonitor(snapshots, on: node.member.node.id, dataDirectory: node.directory.path)
        verifier = BackupVerifier(snapshots: snapshots, logger: node.logger)
        // Error ignored: the file's verification tries again, and reports a failure.
        try? settings.storeNote.save(in: node.directory)
        node.member.fileVerifier.add([settings.storeNote.verifiedFile(in: node.directory)])
        storeMonitorTask = Task { [storeMonitor] in await storeMonitor.run() }
    }

    package func makeComponents() -> [any Component] { [] }

    package func serve(_ services: Services) -> [any LeaderTask] {
        node.store.revertChecks.add { [weak seriesGuard] _ in
            RecoveryFacts(.restart, .running, backup: try seriesGuard?.evidence() ?? .nothingNewer)
        }
        let listingInterval = Duration.seconds(services.allowsShortSchedules ? 10 : 60)
        return [
            SeriesGuard.Loop(seriesGuard: seriesGuard, idleInterval: listingInterval),
            SnapshotTask(
                node: node.member.node.id, snapshots: snapshots, seriesGuard: seriesGuard,
                clock: node.member.node.clock, logger: node.logger),
            LogShipper(snapshots: snapshots, seriesGuard: seriesGuard, logger: node.logger),
            LagMonitor(snapshots: snapshots),
            ChangePruner(snapshots: snapshots, logger: node.logger),
            BackupVerifier.Loop(verifier: verifier, interval: listingInterval),
        ]
    }

    package func addMetrics(to page: inout MetricsPage) {
        // These metrics come from the replicated state, so all nodes agree. If a job has never succeeded, its age
        // counts from the start of the schedule.
        guard let backups = try? node.store.backups.record() else { return }
        page.add(
            "conclave_snapshot_interval_seconds", .gauge, "Time between two scheduled snapshots; 0 without a schedule.",
            backups.schedule?.intervalSeconds ?? 0)
        guard backups.schedule != nil, let start = backups.scheduledAt else { return }
        func age(_ job: BackupJob) -> Int64 {
            max(0, WallClock.seconds - (backups[job].lastSuccessAt ?? start).millisecondsSince1970 / 1_000)
        }
        page.add(
            "conclave_snapshot_age_seconds", .gauge, "Age of the last scheduled snapshot that was saved and read back.",
            age(.save))
        page.add(
            "conclave_snapshot_proof_age_seconds", .gauge,
            "Time since a scheduled snapshot last passed its restore test.", age(.drill))
        if let lag = node.member.lastView?.backupLag {
            page.add(
                "conclave_backup_lag_seconds", .gauge,
                "Age of the oldest change that the backup lacks, or 0. "
                    + "Absent if none are shipped, or no leader answers.", lag.seconds)
        }
    }

    package func findings() async throws -> [Finding] {
        let backups = try node.store.backups.record()
        if let leader = node.member.lastView?.leader, leader.id != node.member.node.id.raw {
            snapshots.shippingStatus.lastReportedProgress.withLock { $0 = leader.backup }
            if leader.backup?.restorableIndex != nil { seriesGuard.leaderDidShip() }
        }
        // Until the first snapshot, the findings about that say more.
        let lag = backups.saveProgress.lastSuccessAt == nil ? nil : node.member.lastView?.backupLag
        let divergenceFindings = try seriesGuard.findings(backups)
        return backups.findings(
            at: WallClock.now, hasSnapshotStore: snapshots.settings.store != nil,
            lostSchedule: try node.store.backups.scheduleBeforeRestore(),
            isResumeUnfinished: try node.store.permissions().holds.contains(.resumeUnfinished)) + (lag?.findings ?? [])
            + storeMonitor.findings + verifier.findings
            + snapshots.pruningFindings(backups) + divergenceFindings
    }

    package func close() async { storeMonitorTask.cancel() }
}

/// The running ``BackupsCapability``, for code that does not know its `Main`.
protocol SnapshotStoreOwner {
    var snapshots: SharedSnapshots { get }
}
