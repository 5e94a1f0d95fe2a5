internal import API
internal import AccessRequests
internal import AuditRecords
internal import CommandLine
internal import IAM
internal import Identities
internal import Operator
internal import Rotation
internal import RotationClient
internal import Secrets
internal import State

// The steps of `conclave access offboard` on a node. From another machine, the command calls the API's operations.

/// Ends an access request.
struct EndApprovedAccessRequest: AdminRequest {
    let account: String
    let id: String

    static let path = ["offboard", "_0", "endRequest"]
    static let impact = AdminImpact.intended
    var auditFields: AuditFields? {
        var fields = AuditFields(.write, operation: "EndAccessRequest")
        fields.add(.account, account)
        fields.add(.detail, ApprovedAccess.auditDetail(id))
        return fields
    }

    func answer(on node: NodeContext) async throws {
        let state = try await node.caughtUpServices().stateHandle
        let command = Command(AccessRequestCommand.end([id], by: "an operator"))
        let outcome = try await state.proposeAndWait(command, in: try accountID(account))
        guard outcome == .done else { throw CommandFailure("the cluster refused the change (\(outcome))") }
    }
}

/// Removes all of an account's grants to one address or subject, and records the offboarding for applied files.
struct RemovePersonalGrantsRequest: AdminRequest {
    let account: String
    let person: String

    static let path = ["offboard", "_0", "removeGrants"]
    static let impact = AdminImpact.intended
    var auditFields: AuditFields? {
        var fields = AuditFields(.write, ExposureAuditAction.removePersonalGrants, ["person": person])
        fields.add(.account, account)
        return fields
    }

    /// Works in batches, since each grant takes a row of the change, and its revocation another.
    func answer(on node: NodeContext) async throws {
        let services = try await node.caughtUpServices()
        guard let grantee = AccessGrant.Grantee(person: person) else { return }
        let account = try accountID(account)
        let batchSize = StateLimits.identityRowsPerChangeMax / 4
        var isDone = false
        while !isDone {
            try await AccountManager(services).changeIdentities(account) { identities in
                let old = identities
                isDone = identities.removeGrants(max: batchSize) { $0.grantee.isSame(as: grantee) }.count < batchSize
                let now = services.now().millisecondsSince1970 / 1_000
                identities.trackRevocations(since: old, by: "an operator", at: now)
                if isDone { identities.recordOffboarding(of: grantee, by: "an operator", at: now) }
            }
        }
    }
}

/// Has the cluster rotate a secret until an exposed value stops working.
struct RotateExposedSecretRequest: AdminRequest {
    let arn: String
    var knowsOnlyPrevious: Bool?
    var leavers: [String]?

    static let path = ["offboard", "_0", "rotate"]
    static let impact = AdminImpact.intended
    var auditFields: AuditFields? { AuditFields(.write, ExposureAuditAction.rotateExposedSecret) }

    func answer(on node: NodeContext) async throws {
        let services = try await node.caughtUpServices()
        if case .arn(let secret) = SecretIdentifier(arn, in: services.scope) {
            AuditRecordBuilder.current?.add { $0.add(secret: secret) }
        }
        let rotatability = try Rotatability(of: arn, services)
        if let notRotatableReason = rotatability.notRotatableReason { throw CommandFailure(notRotatableReason) }
        let request = LoginEnding.Request(
            oldLogin: knowsOnlyPrevious == true ? .previous : .current, leavers: leavers ?? [])
        guard let report = rotatability.report,
            try await services.stateHandle.startRotation(of: report, token: .random(), ending: request)
        else {
            throw CommandFailure("the secret has just changed; run the command again")
        }
    }
}

struct GetRotationProgressRequest: AdminRequest {
    enum Answer: String, Codable { case finished, running, failing }

    let arn: String

    static let path = ["offboard", "_0", "rotationProgress"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> Answer {
        let services = try await node.caughtUpServices()
        let rotation = try Rotatability(of: arn, services).report?.rotation
        if let run = rotation?.run { return run.failureCount > 0 ? .failing : .running }
        return rotation?.owedEnding == nil ? .finished : .running
    }
}

struct GetRotationObstaclesRequest: AdminRequest {
    let arn: String

    static let path = ["offboard", "_0", "rotationObstacles"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> RotationObstacles {
        let services = try await node.caughtUpServices()
        guard case .ready(let report) = try Rotatability(of: arn, services) else { return RotationObstacles() }
        return try await services.state.obstacles(toRotationOf: report.record.key)
    }
}

private func accountID(_ text: String) throws(CommandFailure) -> AccountID {
    guard let id = AccountID(text) else { throw CommandFailure("'\(text)' is not an account") }
    return id
}
