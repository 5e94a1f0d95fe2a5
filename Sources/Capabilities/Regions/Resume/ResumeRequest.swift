internal import AuditRecords
internal import CommandLine
internal import Operator
internal import RegionLinks
internal import Replicas

/// The request of `conclave operator resume` for the succession, regions and backups. The response body is a
/// ``ResumePlan``.
struct ResumeRequest: AdminRequest {
    var takesNewer: Bool
    /// The ID of the plan that the operator has confirmed; nil for a dry run.
    var plan: String?

    static var jsonWrapperKey: String? { "resume" }
    /// Allows for large regions. The node itself gives up on one that makes no progress.
    var timeoutSeconds: Int { 3_600 }

    var auditFields: AuditFields? {
        AuditFields(
            plan == nil ? .read : .write, ReplicasAuditAction.resumeCluster,
            ["plan": plan, "keepRestored": takesNewer ? nil : "true"])
    }

    func answer(on node: NodeContext, by handler: RegionHandler?) async throws -> AdminHandler.Response {
        guard let handler else { throw CommandFailure.notServingYet }
        let backups = try node.capability((any BackupResumer).self)
        var result =
            plan == nil
            ? try await handler.resumePlan(takingNewer: takesNewer)
            : try await handler.resume(takingNewer: takesNewer, plan: plan)
        result.plan = result.id
        result.backupSchedule = try backups.droppedSchedule(on: node)
        if plan != nil {
            try await backups.resumeSchedule(on: node)
            try await handler.waitForTakeoverChecks(after: result)
        }
        return AdminHandler.Response(json: result)
    }
}

extension ReplicasCapability: SuccessionDeclarer {
    package func declareSuccession() async throws {
        guard let handler = listener.handler else { throw CommandFailure.notServingYet }
        try await handler.declareSuccession()
    }
}
