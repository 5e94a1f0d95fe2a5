internal import AuditRecords
internal import Backups
internal import CommandLine
internal import Operator
internal import Replicas

/// The request of `conclave operator resume` for the succession, regions and backups.
struct ResumeRequest: AdminRequest {
    var takesNewer: Bool
    /// The ID of the plan that the operator has confirmed; nil for a dry run.
    var plan: String?
    var acceptsLoss: Bool
    /// False for an unattended job.
    var confirmsClockJump: Bool
    /// Whether the plan may decide about former members, and give up a backup. False for an unattended job.
    var showsRecoveries: Bool

    static let path = ["resume", "_0"]
    static let impact = AdminImpact.needsConsent
    /// Allows for large regions. The node itself gives up on one that makes no progress.
    var timeoutSeconds: Int { 3_600 }

    var auditFields: AuditFields? {
        AuditFields(
            plan == nil ? .read : .write, ReplicasAuditAction.resumeCluster,
            ["plan": plan, "keepRestored": takesNewer ? nil : "true"])
    }

    func answer(on node: NodeContext) async throws -> ResumePlan {
        let source = try node.capability((any RecoveryEvidenceSource).self)
        let (backup, check) = (try source.backup(), try source.check())
        let regions = try RegionResumer(on: node)
        let recovery = try await RecoveryResumer(regions.localCluster, check: check)
        var result = try await regions.resumePlan(takingNewer: takesNewer)
        let revert = try await RevertResumer(regions.localCluster, backup: backup)
        try await revert?.extend(&result)
        result.backupSchedule = try backup.droppedSchedule()
        recovery.extend(&result, takesNewer: takesNewer, offersDecisions: showsRecoveries)
        if plan != nil {
            guard acceptsLoss || !result.needsConsentToLoss else {
                throw CommandFailure(
                    "nothing was changed, because the plan loses changes; to go without them, pass --accept-data-loss")
            }
            result = try await regions.resume(result, takingNewer: takesNewer, approvedID: plan)
            if result.failure == nil {
                try await revert?.accept(result)
                try await recovery.finish(result)
            }
        }
        result.plan = result.id
        if !confirmsClockJump { result.clockJump = nil }
        if result.backupSchedule != nil { result.backupProblem = backup.storeProblem }
        if plan != nil {
            try await result.clockJump?.confirm(on: node)
            try await backup.resumeSchedule()
            try await regions.waitForTakeoverChecks(after: result)
        }
        return result
    }
}
