internal import Backups
internal import CommandLine
internal import RegionLinks
internal import Replicas
internal import State

/// The steps that a resume adds for a reverted cluster (regions.md R29).
struct RevertResumer {
    private static let backupTimeout = Duration.seconds(15)

    private let localCluster: LocalClusterContext
    private let backup: BackupWitness?
    private let isBackupExamined: Bool
    private let record: RevertRecord

    /// Returns nil unless the cluster is reverted. Waits for the backup's evidence, since a region's may come first.
    ///
    /// - Parameter backup: Nil for a simulated cluster, which has none.
    init?(_ localCluster: LocalClusterContext, backup: BackupWitness?) async throws {
        isBackupExamined = try await localCluster.wait(for: Self.backupTimeout) { try backup?.isUnexamined() != true }
        guard let record = try localCluster.store.revert() else { return nil }
        self.localCluster = localCluster
        self.backup = backup
        self.record = record
    }

    /// Adds what the comparisons with regions do not cover.
    func extend(_ plan: inout ResumePlan) async throws {
        plan.isReverted = true
        plan.newerBackup = await backupReport(afterTaking: plan.regions.flatMap(\.taken))
        if !isBackupExamined, record.backup == nil { plan.hasUncomparedBackup = true }
        // A machine that was reverted with its memory takes its own lost files for a clone's.
        let foreignSeries = try backup?.foreignSeries()
        if foreignSeries != record.backup?.series { plan.foreignSeries = foreignSeries }
        plan.isContested = record.isContested
        let revokedKeys = plan.regions.flatMap(\.revokedKeys).subjects
        plan.newerBackup?.lost.removeAll { revokedKeys.contains($0.subject) }
        // The comparison with a backup covers KMS keys.
        if record.backup == nil,
            try plan.regions.contains(where: {
                try localCluster.store.comparisons.rollbackNotice(for: $0.region).isLoss
            })
        {
            plan.hasUncomparedKeys = true
        }
    }

    /// Allows rotations to resume, once the regions' changes are taken.
    ///
    /// - Throws: ``CommandFailure`` if the backup has more than `plan` has listed.
    func accept(_ plan: ResumePlan) async throws {
        let failure = CommandFailure(
            "rotations stay paused, because the backup has changes that this cluster still lacks, and that the plan "
                + "did not list; run 'conclave operator resume' for a new plan")
        if let listed = plan.newerBackup, listed.problem == nil, plan.regions.contains(where: { !$0.taken.isEmpty }) {
            let known = (listed.lost + plan.regions.flatMap(\.revokedKeys)).subjects
            guard let report = await backupReport(), report.problem == nil,
                report.lost.subjects.isSubset(of: known)
            else { throw failure }
        }
        let command = TimelineCommand.acceptRevert(backup: record.backup)
        let outcome = try await localCluster.handle.proposeAndWait(Command(command))
        guard outcome != .failed(.expired) else { throw failure }
        try outcome.throwIfRefused()
    }

    private func backupReport(afterTaking taken: [Difference] = []) async -> NewerBackupReport? {
        guard let newer = record.backup else { return nil }
        return await backup?.report(on: newer, afterTaking: taken)
    }
}

extension ResumePlan.PausedRegion {
    /// The access keys that the region will revoke here too.
    fileprivate var revokedKeys: [Difference] { notes.filter { $0.effects == [.accessKeyStaysRevoked] } }
}

extension [Difference] {
    fileprivate var subjects: Set<[String]> { Set(map(\.subject)) }
}
