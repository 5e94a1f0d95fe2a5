internal import AuditTrail
internal import Operator

/// Distinguishes a mistyped action from one that has no records. Used only for a hint: a search accepts any action
/// name.
enum KnownActions {
    /// Audited actions that are not API operations: operator commands and system events.
    private static let nonAPIActions = [
        "AcceptAuditLoss", "AcceptCrossAccountReplication", "AccountReceived", "ActivateUpgrade", "AddRegion",
        "AddSeal", "AllowProvider",
        "AuditCopiesDeleted", "AuditFileClosed", "AuditGap", "AuditLossAccepted", "AuditRecordsDeleted",
        "AuditRecordsLost",
        "AuditRecordsNotForwarded", "BeginAuthorityRotation", "CloseCluster", "ClusterRecovered", "ClusterRestored",
        "CompactState", "CreateAccount",
        "CreateJoinToken", "CreateRegionToken", "CreateRootKey", "DeleteKey", "DisableAccount", "DisableRootKey",
        "DisableSignIn", "DistrustPods",
        "DrillSnapshot", "EnableAccount", "EnableSignIn", "EndSecretVersionDelete", "EndSignInSessions", "EnterShare",
        "ExpireParameter",
        "ExplainAccess", "FinishAuthorityRotation", "FollowAccounts", "HoldUpgrade", "InvokeFunction",
        "KeyRotationStopped", "LeaderChanged",
        "LeaveAccounts", "LendRootKey", "ListReplacedSecrets", "NewAuthorityInUse", "NewAuthorityTrusted",
        "NewKeysInUse", "NodeClosed", "NodeJoined",
        "NodeKeyChanged", "NodeOpened", "NodeUpdated", "NotifyParameterPolicy", "OldAuthorityDropped",
        "OldKeysDestroyed", "OpenNode", "PauseRegion",
        "ProviderKeysChanged", "ReadAuditTrail", "RefreshProviderKeys", "RefusedRequests", "RegionAuthorityChanged",
        "RegionPaired", "RemoveNode",
        "RemoveProvider", "RemoveRegion", "RemoveSeal", "RenewSignIn", "RepairAuditTrail", "RepairStates",
        "ReplaceAccount", "ReplicaOrphaned",
        "ReplicaTakenOver", "ReplicationReceived", "ReplicationSent", "RestoreReplacedSecret",
        "RestoreSecretFromSnapshot", "ResumeRegion",
        "ResumeRotations", "RotateClusterKeys", "RotateKey", "RotationAbandoned", "RotationFailed", "RotationStarted",
        "RotationSucceeded",
        "SaveSnapshot", "ScheduleSnapshots", "ScheduledSnapshot", "SealRegistered", "SecretReplaced",
        "SessionKeyReplaced", "SetClusterAccount",
        "SetProviderKeys", "ShareAccounts", "SignIn", "SignOut", "SnapshotProof", "StartLogging", "StateRepaired",
        "StopLogging", "SwitchAuditOff",
        "SwitchAuditOn", "TestRotationFailed", "TestRotationStarted", "TestRotationSucceeded", "TestSeal",
        "TransferLeadership", "TrustPods",
        "UnidentifiedRequests", "UnsetClusterAccount",
    ]

    /// - Returns: A hint with similar names, or nil if `text` is a known name or a pattern.
    static func typoHint(about text: String, operations: [String]) -> String? {
        let action = ActionName(text)
        let knownActions = operations + nonAPIActions
        guard !TextPattern.hasWildcard(action.name),
            !knownActions.contains(where: { $0.lowercased() == action.name.lowercased() })
        else { return nil }
        let nearest = action.suggestions(among: knownActions).joined(separator: " or ")
        return "'\(text)' is not an action that Conclave knows. "
            + (nearest.isEmpty
                ? "Give a whole name, such as GetSecretValue, or a pattern, such as 'Get*'."
                : "Did you mean \(nearest)?")
    }
}
