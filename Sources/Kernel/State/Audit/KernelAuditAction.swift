internal import AuditRecords

/// The audit actions of all kernel modules and of the executable.
package enum KernelAuditAction: String, AuditAction {
    // Operator commands
    case createJoinToken = "CreateJoinToken"
    case revokeJoinToken = "RevokeJoinToken"
    case removeNode = "RemoveNode"
    case transferLeadership = "TransferLeadership"
    case rotateClusterKeys = "RotateClusterKeys"
    case beginAuthorityRotation = "BeginAuthorityRotation"
    case finishAuthorityRotation = "FinishAuthorityRotation"
    case holdUpgrade = "HoldUpgrade"
    case activateUpgrade = "ActivateUpgrade"
    case saveSnapshot = "SaveSnapshot"
    case repairStates = "RepairStates"
    case compactState = "CompactState"
    case setClusterAccount = "SetClusterAccount"
    case unsetClusterAccount = "UnsetClusterAccount"

    // System events
    case nodeJoined = "NodeJoined"
    case nodeUpdated = "NodeUpdated"
    case nodeKeyChanged = "NodeKeyChanged"
    case clusterRestored = "ClusterRestored"
    case clusterRecovered = "ClusterRecovered"
    case clusterReverted = "ClusterReverted"
    case successionDeclared = "SuccessionDeclared"
    case successionRefused = "SuccessionRefused"
    case clusterSuperseded = "ClusterSuperseded"
    case stateRepaired = "StateRepaired"
    case newKeysInUse = "NewKeysInUse"
    case sessionKeyReplaced = "SessionKeyReplaced"
    case oldKeysDestroyed = "OldKeysDestroyed"
    case keyRotationStopped = "KeyRotationStopped"
    case newAuthorityTrusted = "NewAuthorityTrusted"
    case newAuthorityInUse = "NewAuthorityInUse"
    case oldAuthorityDropped = "OldAuthorityDropped"

    // Summaries of calls that get no record of their own
    case unidentifiedRequests = "UnidentifiedRequests"
    case refusedRequests = "RefusedRequests"
}
