internal import API
internal import IAM
internal import JSON
internal import KMS
internal import Policies
internal import Secrets
internal import State

/// AssociateCrossAccountReplica (behaviour section 10).
package enum AssociateCrossAccountReplica: SecretOperation {
    static let name = "AssociateCrossAccountReplica"

    struct Input: SecretInput {
        let secretID: String
        let replicaARN: String
        let roleARN: String?

        init(reading members: inout Members) {
            secretID = members.required("SecretId", Shapes.secretID)
            replicaARN = members.required("CrossAccountReplicaARN", Shapes.secretARN)
            // The value is ignored, because all accounts in a cluster count as one organization.
            _ = members.optional("ReplicaRestriction", StringShape(oneOf: ["SameOrg", "NoRestriction"]))
            roleARN = members.optional("ReplicationRoleARN", Shapes.roleARN)
        }
    }

    static func condition(_ key: ConditionKey, of input: Input) -> ContextValue? {
        key == .passedToService && input.roleARN != nil ? .text(ReplicationRole.service) : nil
    }

    static func additionalPermissions(_ input: Input, _ call: Call) -> [RequiredPermission] {
        [RequiredPermission("secretsmanager:GetSecretValue"), RequiredPermission("iam:PassRole", on: input.roleARN)]
            .compactMap { $0 }
    }

    static func run(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<AssociationOutput>
    {
        try call.requireLive(secret).flatMap { primary throws(APIError) -> Reply<Outcome> in
            guard primary.account == call.account else {
                throw APIError(
                    .invalidRequest, "You must call this operation from the account that owns the primary secret.")
            }
            let arn = try call.parseCrossAccountARN(
                input.replicaARN, member: "CrossAccountReplicaARN", excluding: primary.account)
            return try call.waitUntilVisible().flatMap { _ throws(APIError) -> Reply<Outcome> in
                let key = try checkKeys(
                    of: primary, try authorizedReplica(arn, of: primary, call), role: input.roleARN, call)
                return call.state.relying(on: key).propose(
                    .accountReplica(.associate(primary.reference, replica: arn, role: input.roleARN)))
            }
        }.map { outcome throws(APIError) in
            AssociationOutput(
                primaryARN: try SecretOutput(outcome).arn, replicaARN: input.replicaARN, status: "InProgress")
        }
    }

    /// Returns the replica if its policies allow the caller. A secret that does not name the primary gives the same
    /// error as a missing one, so its existence is not revealed.
    private static func authorizedReplica(_ arn: SecretARN, of primary: SecretRecord, _ call: Call) throws(APIError)
        -> SecretRecord
    {
        let address = SecretAddress(key: arn.secretKey, suffix: arn.suffix)
        guard let replica = try call.store.runQuery({ try $0.secrets.record(at: address) }),
            let link = try call.store.runQuery({ try $0.accountReplicas.accountReplication(of: replica) }),
            link.linkedARN == call.arn(of: primary), let document = link.policy,
            let attributes = try call.store.runQuery({ try $0.secrets.accessAttributes(of: address) })
        else { throw RegionFailure.notItsReplica.apiError }
        guard let managedPolicy = try? Policy(stored: document, for: .resource) else { throw .internalFailure }
        let resource = Resource.secret(
            .local(address), id: arn.description, attributes: call.services.identities.attributes(of: attributes))
        var check = try call.services.authorizer.check(resource, call)
        check.policy = Policy(managedPolicy, and: check.policy)
        try check.require(Action(AccountReplication.acceptAction))
        return replica
    }

    /// Checks that the caller, and the role if there is one, may use both secrets' KMS keys.
    ///
    /// - Returns: The replica's key.
    private static func checkKeys(of primary: SecretRecord, _ replica: SecretRecord, role: String?, _ call: Call)
        throws(APIError) -> LoadedKey?
    {
        let versions = primary.versions.isEmpty ? [Call.keyValidationVersionID] : primary.versions.map(\.id)
        let encryptions = try ReplicationKeyPermission.encrypting(versions, for: replica, call.services)
        guard !encryptions.isEmpty else { throw .keyNotAllowed }
        let permissions = try ReplicationKeyPermission.decrypting(primary, call.services) + encryptions
        try call.require(permissions)
        if let role {
            guard let assumedRole = try ReplicationRole(role, for: call.arn(of: primary), call.services) else {
                throw APIError(
                    .invalidParameter,
                    "Secrets Manager can't assume \(role). Name a role of your account that trusts \(ReplicationRole.service)."
                )
            }
            guard try assumedRole.isAllowed(permissions) else { throw .keyNotAllowed }
        }
        if let failure = permissions.compactMap(\.key.failure).first {
            throw APIError(.invalidRequest, "Secrets Manager can't use the KMS key: \(failure)")
        }
        return encryptions.first?.key
    }
}

/// DisassociateCrossAccountReplica (behaviour section 10).
enum DisassociateCrossAccountReplica: SecretOperation {
    static let name = "DisassociateCrossAccountReplica"

    struct Input: SecretInput {
        let secretID: String
        let replicaARN: String

        init(reading members: inout Members) {
            secretID = members.required("SecretId", Shapes.secretID)
            replicaARN = members.required("CrossAccountReplicaARN", Shapes.secretARN)
        }
    }

    static func run(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<AssociationOutput>
    {
        try call.requireLive(secret).flatMap { primary throws(APIError) -> Reply<Outcome> in
            let arn = try call.parseCrossAccountARN(
                input.replicaARN, member: "CrossAccountReplicaARN", excluding: primary.account)
            return try call.change(secret) { .accountReplica(.disassociate($0, replica: arn)) }
        }.map { outcome throws(APIError) in
            AssociationOutput(primaryARN: try SecretOutput(outcome).arn, replicaARN: input.replicaARN, status: nil)
        }
    }
}

struct AssociationOutput: OutputStructure {
    let primaryARN: String
    let replicaARN: String
    let status: String?

    func write(to json: inout JSONWriter) {
        json.member("ARN", primaryARN)
        json.member("CrossAccountReplicaARN", replicaARN)
        if let status { json.member("ReplicationStatus", status) }
    }
}
