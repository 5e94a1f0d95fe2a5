internal import AuditRecords
internal import Operator

/// The actions that this capability records, besides API operations.
package enum ReplicasAuditAction: String, DocumentedAuditAction {
    // Operator commands
    case createRegionToken = "CreateRegionToken"
    case addRegion = "AddRegion"
    case pauseRegion = "PauseRegion"
    case resumeRegion = "ResumeRegion"
    case approveTimeline = "ApproveTimeline"
    case resumeCluster = "ResumeCluster"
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
    case compareRegion = "CompareRegion"
    case detachParameter = "DetachParameter"
    case switchOverRegion = "SwitchOverRegion"
    case abortSwitchOver = "AbortSwitchOver"

    // System events
    case regionPaired = "RegionPaired"
    case regionAuthorityChanged = "RegionAuthorityChanged"
    case successorAccepted = "SuccessorAccepted"
    case replicationSent = "ReplicationSent"
    case replicationReceived = "ReplicationReceived"
    case replicaTakenOver = "ReplicaTakenOver"
    case replicaOrphaned = "ReplicaOrphaned"
    case recoveredFromReplica = "RecoveredFromReplica"
    case secretReplaced = "SecretReplaced"
    case parameterReplaced = "ParameterReplaced"
    case replacedParameterPurged = "ReplacedParameterPurged"
    case accountReceived = "AccountReceived"
    case sharedAccessKeyRevoked = "SharedAccessKeyRevoked"
    case acceptCrossAccountReplication = "AcceptCrossAccountReplication"

    package static let topic = "Regions and replicas"

    package var summary: String {
        switch self {
        case .createRegionToken: "An operator created a token for pairing regions."
        case .addRegion: "An operator paired this region with another."
        case .pauseRegion: "An operator paused replication with a region."
        case .resumeRegion: "An operator resumed replication with a region."
        case .approveTimeline: "An operator chose which cluster to accept as a paired region."
        case .resumeCluster: "An operator ran 'conclave operator resume'."
        case .removeRegion: "An operator removed a paired region."
        case .promoteRegion: "An operator ran 'conclave region promote'."
        case .rejoinRegion: "An operator ran 'conclave region rejoin'."
        case .listReplacedSecrets: "An operator listed what replicas have replaced."
        case .restoreReplacedSecret: "An operator restored something that a replica had replaced."
        case .shareAccounts: "An operator shared this region's accounts with another."
        case .followAccounts: "An operator made this region follow another's accounts."
        case .replaceAccount: "An operator ran 'conclave region accounts replace'."
        case .leaveAccounts: "An operator made this region stop following accounts."
        case .addStandbyRule: "An operator added a standby rule."
        case .removeStandbyRule: "An operator removed a standby rule."
        case .compareRegion: "An operator compared a region with this one, or agreed to overwrite its differences."
        case .detachParameter: "An operator detached a parameter's replica from its primary."
        case .switchOverRegion: "An operator planned or began a switch-over."
        case .abortSwitchOver: "An operator aborted a switch-over."
        case .regionPaired: "A region was paired with this one."
        case .regionAuthorityChanged: "A paired region's certificate authority changed."
        case .successorAccepted: "Another cluster was accepted as a paired region."
        case .replicationSent: "A change was sent to a replica in another region or account, or that failed."
        case .replicationReceived: "A replica received a change from another region or account, or that failed."
        case .replicaTakenOver: "A replica became a primary."
        case .replicaOrphaned: "A replica was kept although its primary no longer knows it."
        case .recoveredFromReplica: "A restored cluster took a newer secret or parameter from its replica."
        case .secretReplaced: "A replica replaced a secret of this region."
        case .parameterReplaced: "A replica replaced a parameter of this region."
        case .replacedParameterPurged: "A replaced parameter was deleted for good."
        case .accountReceived: "A shared account arrived from another region."
        case .sharedAccessKeyRevoked:
            "An access key was revoked, because another region had revoked it or the home lacks it."
        case .acceptCrossAccountReplication:
            "The primary's account associated a replica in another account with its secret."
        }
    }
}
