internal import ArgumentParser
internal import AuditRecords
internal import CommandLine
internal import Operator

/// Asks what a change would do to the clients of another region. It is a request of its own, since a node before
/// release 0.13.0 would ignore a flag for a dry run, and make the change.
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
        return switch change {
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
    /// - Returns: True if the operator has agreed to such a plan. Otherwise nil, so that the request stays as older
    ///   nodes know it.
    func consent(to change: PlanStandInRequest.Change, on node: LocalNodeOptions) throws -> Bool? {
        let plan: StandInPlan
        do { plan = try node.send(PlanStandInRequest(change: change)) } catch let failure as CommandFailure
            where failure.isUnknownRequest
        {
            guard isDryRun else { return nil }
            throw CommandFailure("the node's release does not know --dry-run for this command; upgrade it first")
        }
        let word = plan.confirmationWord
        guard word != nil || isDryRun else { return nil }
        if node.format == .text {
            FileHandles.print(plan.text)
        } else if !isConfirmed {
            FileHandles.print(JSONText.line(plan))
        }
        guard let word, try confirm(typing: word, node.format) else { throw ExitCode.success }
        return true
    }
}
