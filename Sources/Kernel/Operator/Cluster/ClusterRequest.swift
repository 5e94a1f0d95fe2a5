package import AuditRecords
internal import State

/// The requests that the kernel's CLI commands send to a running node. ``ClusterHandler`` handles them.
package enum ClusterRequest: AdminRequest {
    /// The response body is a ``ClusterStatus``.
    case status
    /// The response body is a ``StatusReport``.
    case findings
    /// The response body is an ``AuthorityCommand/Additions``.
    case caAdditions
    case createToken(validSeconds: Int64)
    /// The response body is a ``JoinTokenList``.
    case listTokens
    case revokeToken(id: String)
    case removeNode(UInt64)
    case transferLeadership(to: UInt64?)
    /// The response body is an encrypted snapshot of the state. With `isLocal`, the node uses its own state without
    /// first catching up with the cluster.
    case snapshot(isLocal: Bool)
    /// Sets whether the cluster stays at its feature level. Answered once the other nodes have received the change.
    case holdUpgrade(Bool)
    /// Answered once the cluster has recorded the request.
    case rotateKeys
    /// Like `rotateKeys`, but also ends all sessions. It is a separate case so that a node with an older release
    /// rejects it.
    case rotateKeysAndEndSessions
    /// Begins a CA rotation or, with `finishing`, starts its second step. Answered once the cluster has recorded the
    /// request.
    case rotateAuthority(finishing: Bool)
    /// The response body is a ``ClusterVerify/Report``.
    case verify
    /// The response body is a ``ClusterVerify/RepairPlan``. Nothing changes unless `isConfirmed` is true.
    case repairStates(from: UInt64, isConfirmed: Bool)
    /// The response body is a ``Compact/Report``.
    case compact

    package static var jsonWrapperKey: String? { nil }

    package var timeoutSeconds: Int {
        switch self {
        case .status, .findings, .caAdditions: 10
        case .verify, .compact: 3_600
        default: 60
        }
    }

    package var auditFields: AuditFields? {
        switch self {
        case .status, .findings, .caAdditions, .listTokens, .verify, .repairStates(_, false): nil
        case .repairStates(let source, true):
            AuditFields(.write, KernelAuditAction.repairStates, ["source": "\(source)"])
        case .compact: AuditFields(.write, KernelAuditAction.compactState)
        case .createToken(let seconds):
            AuditFields(.write, KernelAuditAction.createJoinToken, ["validSeconds": "\(seconds)"])
        case .revokeToken(let id): AuditFields(.write, KernelAuditAction.revokeJoinToken, ["id": id])
        case .rotateKeys: AuditFields(.write, KernelAuditAction.rotateClusterKeys)
        case .rotateKeysAndEndSessions:
            AuditFields(.write, KernelAuditAction.rotateClusterKeys, ["endSessions": "true"])
        case .rotateAuthority(let finishing):
            AuditFields(.write, finishing ? KernelAuditAction.finishAuthorityRotation : .beginAuthorityRotation)
        case .removeNode(let id): AuditFields(.write, KernelAuditAction.removeNode, ["node": "\(id)"])
        case .transferLeadership(let id):
            AuditFields(.write, KernelAuditAction.transferLeadership, ["node": id?.description])
        case .snapshot(let isLocal): AuditFields(.read, KernelAuditAction.saveSnapshot, ["local": "\(isLocal)"])
        case .holdUpgrade(let isHeld): AuditFields(.write, isHeld ? KernelAuditAction.holdUpgrade : .activateUpgrade)
        }
    }
}
