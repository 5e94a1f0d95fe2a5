internal import API
internal import AccessRequests
internal import AuditRecords
internal import CommandLine
internal import IAM
internal import Identities
internal import Operator
internal import Secrets
internal import State

/// The steps of `conclave access offboard` on a node. From another machine, the command calls the API's operations.
enum OffboardRequest: AdminRequestEnum {
    case endRequest(account: String, id: String)
    /// Removes all of an account's grants to one address or subject, and records the offboarding for applied files.
    case removeGrants(account: String, person: String)
    /// Starts a rotation, unless one is in progress.
    case rotate(arn: String)
    /// The response is a ``RotationProgress``.
    case rotationProgress(arn: String)

    enum RotationProgress: String, Codable { case finished, running, failing }

    static var jsonWrapperKey: String? { "offboard" }
    var timeoutSeconds: Int { 60 }

    var auditFields: AuditFields? {
        var fields: AuditFields
        switch self {
        case .endRequest(let account, let id):
            fields = AuditFields(.write, operation: "EndAccessRequest")
            fields.add(.account, account)
            fields.add(.detail, ApprovedAccess.auditDetail(id))
        case .removeGrants(let account, let person):
            fields = AuditFields(.write, ExposureAuditAction.removePersonalGrants, ["person": person])
            fields.add(.account, account)
        case .rotate: fields = AuditFields(.write, ExposureAuditAction.rotateExposedSecret)
        case .rotationProgress: return nil
        }
        return fields
    }

    func answer(on node: NodeContext) async throws -> AdminHandler.Response {
        let services = try node.services()
        let state = services.stateHandle
        try await state.catchUpUnlessStalled()
        switch self {
        case .endRequest(let account, let id):
            let command = Command(AccessRequestCommand.end([id], by: "an operator"))
            let outcome = try await state.proposeAndWait(command, in: try Self.accountID(account))
            guard outcome == .done else { throw CommandFailure("the cluster refused the change (\(outcome))") }
        case .removeGrants(let account, let person):
            guard let grantee = AccessGrant.Grantee(person: person) else { break }
            try await Self.removeGrants(to: grantee, in: try Self.accountID(account), services)
        case .rotate(let arn):
            if case .arn(let secret) = SecretIdentifier(arn, in: services.scope) {
                AuditRecordBuilder.current?.add { $0.add(secret: secret) }
            }
            let rotatability = try Rotatability(of: arn, services)
            if let notRotatableReason = rotatability.notRotatableReason { throw CommandFailure(notRotatableReason) }
            if case .ready(let report) = rotatability, try await !state.startRotation(of: report, token: .random()) {
                throw CommandFailure("the secret has just changed; run the command again")
            }
        case .rotationProgress(let arn):
            guard case .inProgress(let isFailing) = try Rotatability(of: arn, services) else {
                return AdminHandler.Response(json: RotationProgress.finished)
            }
            return AdminHandler.Response(json: isFailing ? RotationProgress.failing : .running)
        }
        return AdminHandler.Response()
    }

    /// Works in batches, since each grant takes a row of the change, and its revocation another.
    private static func removeGrants(to grantee: AccessGrant.Grantee, in account: AccountID, _ services: Services)
        async throws
    {
        let batchSize = StateLimits.identityRowsPerChangeMax / 4
        var isDone = false
        while !isDone {
            try await AccountManager(services).changeIdentities(account) { identities in
                let old = identities
                isDone = identities.removeGrants(max: batchSize) { $0.grantee.isSame(as: grantee) }.count < batchSize
                let (store, now) = (services.state.store, services.now().millisecondsSince1970 / 1_000)
                try identities.trackRevocations(since: old, by: "an operator", at: now, in: store)
                if isDone, try store.canStoreIdentities(of: .v0_13) {
                    identities.recordOffboarding(of: grantee, by: "an operator", at: now)
                }
            }
        }
    }

    private static func accountID(_ text: String) throws(CommandFailure) -> AccountID {
        guard let id = AccountID(text) else { throw CommandFailure("'\(text)' is not an account") }
        return id
    }
}
