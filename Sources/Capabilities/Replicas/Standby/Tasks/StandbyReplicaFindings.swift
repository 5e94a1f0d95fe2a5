internal import Operator
internal import State

extension Finding {
    /// One finding for all of a rule's replicas that have failed for the same reason.
    static func failedStandbyReplicas(count: Int, in region: String, _ result: DeliveryResult) -> Finding {
        let reason =
            switch result {
            case .noAccount: "it does not follow their accounts"
            case .tierFull: "their account has no room in their tier there"
            case .diskLow: "one of its disks is low"
            case .unreadable: "their KMS keys cannot be used here"
            case .keyNotFound: "it has no KMS key with the same alias"
            case .mixedKeys: "their labelled versions are not all under their current KMS key"
            case .keyWithoutAlias: "their KMS keys have no alias, or belong to another account"
            case .primaryKeyUnusable: "their KMS keys here are disabled, pending deletion or deleted"
            case .keyDisabled: "its KMS key is disabled"
            case .keyPendingDeletion: "its KMS key is pending deletion"
            default: "it answered '\(result)'"
            }
        return Finding(
            "standby-replica-failed", .warning, subject: "region \(region): \(result)",
            text: "Secrets and parameters that region \(region) lacks, because \(reason): \(count).",
            advice: "Fix the cause. The cluster then tries again within five minutes.", gracePeriod: .seconds(8))
    }

    /// Returns nil unless a standby has its own resource with the row's name.
    static func standbyNameConflict(_ row: ReplicationRow, in scope: ARNScope) -> Finding? {
        let regions = row.replication.replicas.filter { $0.isByRule && $0.status == .failed(.nameTaken) }.map(\.region)
        guard let region = regions.first else { return nil }
        let arn = row.resource.arn(in: scope)
        let isSecret = row.resource.kind == .secret
        let overwriteCommand = AWSCommand.text(
            "secretsmanager", "replicate-secret-to-regions", "--secret-id", arn, "--add-replica-regions",
            "Region=\(region)", "--force-overwrite-replica-secret")
        return Finding(
            "standby-name-conflict", .warning, subject: arn,
            owner: isSecret ? .secret(row.resource.account, arn: arn) : .resource(row.resource.account, arn: arn),
            text:
                "The standby \(regions.joined(separator: ", ")) has its own \(isSecret ? "secret" : "parameter") with this name, and so no replica.",
            advice: isSecret
                ? "Delete the standby's secret without a recovery window, or overwrite it: \(overwriteCommand)"
                : "Delete the standby's parameter.",
            gracePeriod: .seconds(8))
    }
}
