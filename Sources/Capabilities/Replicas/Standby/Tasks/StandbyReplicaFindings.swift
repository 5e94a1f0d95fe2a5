internal import Operator

extension Finding {
    /// One finding for all of a rule's replicas that have failed for the same reason.
    static func failedStandbyReplicas(count: Int, in region: String, _ result: DeliveryResult) -> Finding {
        let reason =
            switch result {
            case .nameTaken: "it has its own with the same names"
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
            advice: "Fix the cause, and repeat the rule's 'conclave region standby add'.", gracePeriod: .seconds(8))
    }
}
