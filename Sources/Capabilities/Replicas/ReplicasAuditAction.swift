internal import AuditRecords

/// The actions that this capability records, besides API operations.
package enum ReplicasAuditAction: String, AuditAction {
    // Operator commands
    case createRegionToken = "CreateRegionToken"
    case addRegion = "AddRegion"
    case pauseRegion = "PauseRegion"
    case resumeRegion = "ResumeRegion"
    case removeRegion = "RemoveRegion"
    case promoteRegion = "PromoteRegion"
    case rejoinRegion = "RejoinRegion"
    case listReplacedSecrets = "ListReplacedSecrets"
    case restoreReplacedSecret = "RestoreReplacedSecret"
    case shareAccounts = "ShareAccounts"
    case followAccounts = "FollowAccounts"
    case replaceAccount = "ReplaceAccount"
    case leaveAccounts = "LeaveAccounts"
    case addStandbyRule = "AddStandbyRule"
    case removeStandbyRule = "RemoveStandbyRule"
    case detachParameter = "DetachParameter"
    case switchOverRegion = "SwitchOverRegion"
    case abortSwitchOver = "AbortSwitchOver"

    // System events
    case regionPaired = "RegionPaired"
    case regionAuthorityChanged = "RegionAuthorityChanged"
    case replicationSent = "ReplicationSent"
    case replicationReceived = "ReplicationReceived"
    case replicaTakenOver = "ReplicaTakenOver"
    case replicaOrphaned = "ReplicaOrphaned"
    case secretReplaced = "SecretReplaced"
    case parameterReplaced = "ParameterReplaced"
    case replacedParameterPurged = "ReplacedParameterPurged"
    case accountReceived = "AccountReceived"
    case acceptCrossAccountReplication = "AcceptCrossAccountReplication"
}
