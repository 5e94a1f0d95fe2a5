internal import API
internal import HTTPServer
package import JSON
internal import KMS
package import Secrets
package import State

/// AWS's `ReplicationStatus`: the regions that a secret is replicated to, in the order in which they were requested
/// (behaviour 3.15).
package struct ReplicationStatus: Sendable {
    /// A replica whose change has been pending for longer than this is reported as failed.
    private static let pendingTimeoutMilliseconds: Int64 = 10_000

    private let replicas: [SecretReplication.Replica]
    private let secret: SecretKey?
    private let now: Timestamp

    package init(of record: SecretRecord?, at now: Timestamp) {
        replicas = record?.replication?.requestedReplicas ?? []
        secret = record?.key
        self.now = now
    }

    package var isEmpty: Bool { replicas.isEmpty }

    package func write(to json: inout JSONWriter) {
        json.name("ReplicationStatus")
        json.beginArray()
        for replica in replicas {
            let (status, message) = status(of: replica)
            json.beginObject()
            json.member("Region", replica.region)
            json.member("KmsKeyId", replica.kmsKeyID ?? DefaultKey.alias)
            json.member("Status", status)
            if let message { json.member("StatusMessage", message) }
            if let day = replica.lastAccessedDay { json.member("LastAccessedDate", day) }
            json.endObject()
        }
        json.endArray()
    }

    private func status(of replica: SecretReplication.Replica) -> (status: String, message: String?) {
        if case .failed(let result) = replica.status {
            return ("Failed", "Replication failed: \(result.reason(for: replica, of: secret))")
        }
        guard let since = replica.pendingSince else {
            return replica.status == .inSync ? ("InSync", "Replication succeeded") : ("InProgress", nil)
        }
        guard since.adding(milliseconds: Self.pendingTimeoutMilliseconds) < now else { return ("InProgress", nil) }
        return (
            "Failed",
            "Replication failed: Region \(replica.region) has not taken the last change yet. It is tried again until it does."
        )
    }
}

extension DeliveryResult {
    /// Why a replica in another region has failed.
    package func reason(for replica: SecretReplication.Replica, of secret: SecretKey?) -> String {
        let account = secret?.account.description ?? ""
        switch self {
        case .nameTaken: return "Secret name \(secret?.name.rawValue ?? "") already exists in region \(replica.region)."
        case .overwriteDenied:
            return Self.nameTaken.reason(for: replica, of: secret) + " The caller is not authorized to overwrite it."
        case .overwriteUndecided:
            return Self.nameTaken.reason(for: replica, of: secret)
                + " The overwrite could not be authorized there. Request the replica again."
        case .keyNotFound, .keyDisabled, .keyPendingDeletion, .unreadable, .keyDenied:
            return reason(key: replica.kmsKeyID, at: "arn:aws:kms:\(replica.region):\(account):")
        case .mixedKeys, .keyWithoutAlias, .primaryKeyUnusable:
            return "The standby has no match for the secret's KMS key."
        case .tierFull: return "Account \(account) has no room in that tier in region \(replica.region)."
        case .diskLow: return "A disk in region \(replica.region) is low. The value is sent again when there is room."
        case .noAccount: return "Account \(account) does not exist in region \(replica.region)."
        case .superseded:
            return
                "Region \(replica.region) had the primary. Its operator decides whether it follows: conclave region rejoin."
        case .done, .incomplete, .detached, .takenOver: return "The replica is being made anew."
        }
    }

    /// Why a replica failed, for failures that a KMS key caused.
    ///
    /// - Parameter key: The replica's `KmsKeyId`; nil for a key that a former primary has kept.
    /// - Parameter arnPrefix: The prefix of the key ARNs in the replica's account.
    package func reason(key: String?, at arnPrefix: String) -> String {
        let arn = key.map { KMSKeyID.arn(of: $0, at: arnPrefix) } ?? "the replica's key"
        let failure: KeyFailure
        switch self {
        case .unreadable:
            return
                "Secrets Manager can't decrypt the secret value: A KMS key of the primary is disabled, pending deletion or deleted."
        case .keyDenied:
            return
                "The replication role can't be assumed, or lacks kms:Decrypt on the primary's key or kms:Encrypt on the replica's."
        case .keyDisabled: failure = .disabled(arn: arn)
        case .keyPendingDeletion: failure = .pendingDeletion(arn: arn)
        default:
            failure = .notFound(arn.contains(":alias/") ? "Alias \(arn) is not found." : "Key '\(arn)' does not exist")
        }
        // The request ID is fixed: no request has failed, and an unchanged status must keep its text because Terraform
        // compares it.
        let requestIDSuffix = KMS.messageSuffix(forError: "\(failure.code)", in: RequestID(high: 0, low: 0))
        return "Secrets Manager can't encrypt the secret value: \(failure) \(requestIDSuffix)"
    }
}
