internal import AuditRecords
internal import CommandLine
internal import Node
internal import Requests
internal import State

/// The node's answer to a key rotation. A node of an older release sends none.
struct KeyRotationStart: Codable {
    /// False before release 0.9.
    var replacesSessionKey: Bool
}

/// Begins a rotation of the cluster's keys. Answered once the cluster has recorded the request.
struct RotateKeysRequest: AdminRequest {
    static let path = ["rotateKeys"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { AuditFields(.write, KernelAuditAction.rotateClusterKeys) }

    func answer(on node: NodeContext) async throws -> KeyRotationStart? {
        try await node.member.beginKeyRotation(endingSessions: false)
    }
}

/// Like ``RotateKeysRequest``, but also ends all sessions. It is a request of its own, so that a node with an older
/// release rejects it.
struct RotateKeysAndEndSessionsRequest: AdminRequest {
    static let path = ["rotateKeysAndEndSessions"]
    static let impact = AdminImpact.intended
    var auditFields: AuditFields? { AuditFields(.write, KernelAuditAction.rotateClusterKeys, ["endSessions": "true"]) }

    func answer(on node: NodeContext) async throws -> KeyRotationStart? {
        try await node.member.beginKeyRotation(endingSessions: true)
    }
}

extension ClusterMember {
    /// Before release 0.9, ending sessions is refused.
    fileprivate func beginKeyRotation(endingSessions: Bool) async throws -> KeyRotationStart {
        let replacesSessionKey = endingSessions || node.board.featureLevel >= .v0_9
        let outcome = try await proposeAndWait(
            .rekey(replacesSessionKey ? .requestWithSessionKey(endsSessions: endingSessions) : .requestRotation))
        guard outcome == .done else { throw CommandFailure("the key rotation cannot begin: \(outcome)") }
        return KeyRotationStart(replacesSessionKey: replacesSessionKey)
    }
}
