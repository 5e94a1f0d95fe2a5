internal import ArgumentParser
internal import AuditRecords
internal import CommandLine
internal import Operator

/// Asks what a change would do to the clients of another region.
struct PlanStandInRequest: AdminRequest {
    enum Change: Codable, Sendable {
        case leaveAccounts
        case removeRegion(region: String)
        case removeRules(RemoveStandbyRulesRequest)
        case detachParameter(DetachParameterRequest)
        /// `authority` is ``RegionPairing/authority``.
        case addRegion(region: String, authority: String)
    }

    let change: Change

    static let path = ["standInPlan"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> StandInPlan {
        let handler = try node.regionHandler()
        // Only a dry run reports the failure. Otherwise the change itself is sent, so that its refusal is audited.
        do { return try await plan(with: handler) } catch let failure as CommandFailure {
            return StandInPlan(failure: failure.description)
        }
    }

    private func plan(with handler: RegionHandler) async throws -> StandInPlan {
        switch change {
        case .leaveAccounts: try await handler.planLeavingAccounts()
        case .removeRegion(let region): try await handler.planRemoving(region)
        case .removeRules(let request): try await handler.planRemoving(request.rules(), for: request.region)
        case .detachParameter(let request): try await handler.planDetaching(request.parameterID())
        case .addRegion(let region, let authority): try await handler.planAdding(region, authority: authority)
        }
    }
}

extension Confirmation<PlainConsent> {
    /// Shows the plan of a change and asks, if it would refuse clients or replace a cluster. Ends the command after a
    /// dry run.
    ///
    /// - Returns: True if the operator has consented; otherwise nil.
    func consent(to change: PlanStandInRequest.Change, on node: LocalNodeOptions) throws -> Bool? {
        let plan = try node.send(PlanStandInRequest(change: change))
        if isDryRun, let failure = plan.failure { throw CommandFailure(failure) }
        for warning in plan.warnings ?? [] { FileHandles.printToStandardError("Warning: \(warning)") }
        let word = plan.confirmationWord
        guard word != nil || isDryRun else {
            // A replacement cannot be undone, so both the plan and the request must find the cluster lost.
            if case .addRegion = change { return nil }
            // The flag also covers a client that first calls after the plan was made.
            return isConfirmed ? true : nil
        }
        if node.format == .text {
            FileHandles.print(plan.text)
        } else if !isConfirmed {
            FileHandles.print(JSONText.line(plan))
        }
        // The plan may end with another command, which a plain "To do it" would seem to confirm.
        let condition = plan.replaces == nil ? "To refuse them" : "To do it"
        guard let word, try confirm(typing: word, node.format, condition: condition) else { throw ExitCode.success }
        return true
    }
}
