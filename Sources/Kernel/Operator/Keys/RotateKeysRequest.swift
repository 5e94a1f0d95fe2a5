internal import AuditRecords
internal import CommandLine
internal import Node
internal import Requests
internal import State

/// The node's answer to a key rotation. The command of release 0.13.0 warns without it.
struct KeyRotationStart: Codable {
    var replacesSessionKey = true
}

/// Begins a rotation of the cluster's keys. Answered once the cluster has recorded the request.
struct RotateKeysRequest: AdminRequest {
    static let path = ["rotateKeys"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { AuditFields(.write, KernelAuditAction.rotateClusterKeys) }

    func answer(on node: NodeContext) async throws -> KeyRotationStart {
        try await node.member.beginKeyRotation(endingSessions: false)
    }
}

/// Like ``RotateKeysRequest``, but also ends all sessions.
struct RotateKeysAndEndSessionsRequest: AdminRequest {
    static let path = ["rotateKeysAndEndSessions"]
    static let impact = AdminImpact.intended
    var auditFields: AuditFields? { AuditFields(.write, KernelAuditAction.rotateClusterKeys, ["endSessions": "true"]) }

    func answer(on node: NodeContext) async throws -> KeyRotationStart {
        try await node.member.beginKeyRotation(endingSessions: true)
    }
}

extension ClusterMember {
    fileprivate func beginKeyRotation(endingSessions: Bool) async throws -> KeyRotationStart {
        let outcome = try await proposeAndWait(.rekey(.requestWithSessionKey(endsSessions: endingSessions)))
        guard outcome == .done else { throw CommandFailure("the key rotation cannot begin: \(outcome)") }
        return KeyRotationStart()
    }
}
