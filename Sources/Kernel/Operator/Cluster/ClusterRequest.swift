package import AuditRecords
internal import State

/// What the kernel's commands ask of a running node. ``ClusterHandler`` answers.
package enum ClusterRequest: AdminRequest {
    /// The body is a ``ClusterStatus``.
    case status
    /// The body is a ``StatusReport``.
    case findings
    case createToken(validSeconds: Int64)
    case pods(PodsRequest)
    case removeNode(UInt64)
    case transferLeadership(to: UInt64?)
    /// The body is an image of the state, sealed. `isLocal`: of what this node has, without asking the others whether that is all.
    case snapshot(isLocal: Bool)
    /// Whether the cluster stays at its level; answered when the other nodes have heard of it.
    case holdUpgrade(Bool)
    /// Answered when the cluster has noted it.
    case rotateKeys
    /// A request of its own, so that a node of an older release refuses it.
    case rotateKeysAndEndSessions
    /// The first or the second step; answered when the cluster has noted it.
    case rotateAuthority(finishing: Bool)
    /// The body is a ``ClusterVerify/Report``.
    case verify
    /// The body is a ``ClusterVerify/RepairPlan``. Nothing changes unless it is confirmed.
    case repairStates(from: UInt64, isConfirmed: Bool)
    /// The body is a ``Compact/Report``.
    case compact

    package static var envelope: String? { nil }

    package var patienceSeconds: Int {
        switch self {
        case .status, .findings: 10
        case .verify, .compact: 3_600
        default: 60
        }
    }

    package var auditFields: AuditFields? {
        switch self {
        case .status, .findings, .pods(.show), .verify, .repairStates(_, false): nil
        case .repairStates(let source, true): AuditFields(.write, "RepairStates", ["source": "\(source)"])
        case .compact: AuditFields(.write, "CompactState")
        case .createToken(let seconds): AuditFields(.write, "CreateJoinToken", ["validSeconds": "\(seconds)"])
        case .pods(.trust(let trust)): AuditFields(.write, "TrustPods", ["issuer": trust.issuer])
        case .pods(.trustByFetchedKeys(let issuer, _, _)): AuditFields(.write, "TrustPods", ["issuer": issuer, "keys": "fetched"])
        case .pods(.distrust): AuditFields(.write, "DistrustPods")
        case .rotateKeys: AuditFields(.write, "RotateClusterKeys")
        case .rotateKeysAndEndSessions: AuditFields(.write, "RotateClusterKeys", ["endSessions": "true"])
        case .rotateAuthority(let finishing): AuditFields(.write, finishing ? "FinishAuthorityRotation" : "BeginAuthorityRotation")
        case .removeNode(let id): AuditFields(.write, "RemoveNode", ["node": "\(id)"])
        case .transferLeadership(let id): AuditFields(.write, "TransferLeadership", ["node": id?.description])
        case .snapshot(let isLocal): AuditFields(.read, "SaveSnapshot", ["local": "\(isLocal)"])
        case .holdUpgrade(let isHeld): AuditFields(.write, isHeld ? "HoldUpgrade" : "ActivateUpgrade")
        }
    }
}
