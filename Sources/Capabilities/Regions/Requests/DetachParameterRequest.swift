internal import AuditRecords
internal import CommandLine
internal import Operator
internal import ParameterStore
internal import RegionLinks
internal import Replicas
internal import Standby
internal import State

/// Makes this region's replica of a parameter independent.
struct DetachParameterRequest: AdminRequest {
    let name: String
    let account: String
    /// The operator's consent to the ``StandInPlan``.
    var endsStandIn: Bool?

    static let path = ["parameterReplica", "_0", "detach"]
    static let impact = AdminImpact.needsConsent
    var auditFields: AuditFields? {
        AuditFields(
            .write, ReplicasAuditAction.detachParameter,
            ["name": name, "account": account, "endsStandIn": endsStandIn?.description])
    }

    func parameterID() throws(CommandFailure) -> ParameterID {
        guard let account = AccountID(account) else {
            throw CommandFailure("invalid account number: expected 12 digits")
        }
        guard name.utf8.count < ParameterName.byteCountMax, let name = try? ParameterName(name) else {
            throw CommandFailure("invalid parameter name: give one like /shop/db/host")
        }
        return ParameterID(account: account, name: name)
    }

    func answer(on node: NodeContext) async throws {
        let handler = try node.regionHandler()
        let id = try parameterID()
        try await handler.planDetaching(id).require(consent: endsStandIn)
        let outcome = try await handler.localCluster.handle.proposeAndWait(.parameterReplicas(.detach(id)))
        if case .failed(let failure) = outcome, [.notReplica, .isPrimary].contains(failure.regionFailure) {
            throw CommandFailure.noReplica(of: id)
        }
        if case .failed(let failure) = outcome, failure.regionFailure == .valuesWithheld {
            throw CommandFailure(
                "the replica's KMS key does not match its primary's; "
                    + "fix the cause that 'conclave status' shows in the primary's region")
        }
        try handler.requireSuccess(outcome, "the parameter stays a replica")
    }
}

extension CommandFailure {
    static func noReplica(of id: ParameterID) -> CommandFailure {
        CommandFailure(
            "this region has no replica of a parameter '\(id.name.displayName)' in account \(id.account); "
                + "for a secret, call StopReplicationToReplica")
    }
}
