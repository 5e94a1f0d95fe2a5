package import API
package import JSON
import KMS
package import Secrets
package import State

extension Call {
    /// Parses the complete ARN of a secret in another account of this region.
    ///
    /// - Parameter member: The name of the request member, for the error message.
    package func parseCrossAccountARN(_ text: String, member: String, excluding callerAccount: AccountID)
        throws(APIError) -> SecretARN
    {
        guard case .arn(let arn) = SecretIdentifier(text, in: services.scope), arn.account != callerAccount else {
            throw APIError(
                .invalidParameter, "\(member) must be the complete ARN of a secret in another account of this Region.")
        }
        return arn
    }

    /// Returns the secret's cross-account replication. Its status also depends on the linked secret in the other
    /// account, so this waits until that secret's changes are visible too.
    package func accountReplication(of record: SecretRecord) throws(APIError) -> Reply<AccountReplication?> {
        guard let replication = try store.runQuery({ try $0.accountReplicas.accountReplication(of: record) }) else {
            return .now(nil)
        }
        return try withAPIErrors { () throws(StateFailure) in
            try state.read(replication.linkedARN.secretKey) { try $0.accountReplicas.accountReplication(of: record) }
        }
    }

    /// Returns the resource policy that the service attaches to a cross-account replica; nil for any other secret. It
    /// does not wait for pending writes, so call it only after the secret has been read.
    package func managedPolicy(of secret: SecretARN) throws(APIError) -> String? {
        let address = SecretAddress(key: secret.secretKey, suffix: secret.suffix)
        return try store.runQuery { store in
            try store.secrets.record(at: address).flatMap { try store.accountReplicas.accountReplication(of: $0) }
        }?.policy
    }
}

extension AccountReplication {
    package static let policyName = "cross-account-replication"
    static let acceptAction = "secretsmanager:AcceptCrossAccountReplication"

    /// The managed resource policy that a replica has in addition to its own; nil for a primary.
    var policy: String? {
        guard !isPrimary else { return nil }
        return """
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"AWS":"arn:\(linkedARN.partition):iam::\(linkedARN.account):root"},\
            "Action":"\(Self.acceptAction)","Resource":"*"}]}
            """
    }

    /// Writes the members that DescribeSecret returns for a secret in `account`.
    package func write(of account: AccountID, to json: inout JSONWriter) {
        if isPrimary {
            json.name("CrossAccountReplicas")
            json.beginArray()
        } else {
            json.name("CrossAccountPrimary")
        }
        json.beginObject()
        json.member(isPrimary ? "ReplicaSecretARN" : "PrimarySecretARN", linkedARN.description)
        if let role { json.member("ReplicationRoleARN", role) }
        json.member("ReplicationStatus", statusName)
        if case .failed(let result) = status {
            let scope = ARNScope(partition: linkedARN.partition, region: linkedARN.region)
            json.member(
                "StatusMessage",
                "Replication failed: "
                    + result.reason(
                        key: kmsKeyID, at: scope.kmsARN(account: isPrimary ? linkedARN.account : account, "")))
        }
        json.endObject()
        if isPrimary { json.endArray() }
    }

    private var statusName: String {
        switch status {
        case .pending: "Pending"
        case .inProgress: "InProgress"
        case .inSync: "InSync"
        case .detached: "Detached"
        case .failed: "Failed"
        }
    }
}
