package import API
internal import AuditRecords
internal import AuditTrail
package import State

/// The executable, which is the only module that knows all capabilities.
///
/// ArgumentParser creates a command from its type alone, so a command that needs all capabilities, for example to open
/// a store, is generic over this protocol.
package protocol Program: Sendable {
    static var capabilities: [any Capability.Type] { get }
    static var unsealer: any Unsealer.Type { get }
}

extension Program {
    package static var schema: Schema { Schema(capabilities.map { $0.stateDescription }) }
    package static var services: [Service] { capabilities.flatMap { $0.services } + KernelQueries.services }

    package static var auditActions: [any DocumentedAuditAction] {
        capabilities.flatMap { $0.auditActions } + KernelAuditAction.allCases + TrailAuditAction.allCases
    }

    package static var findingCodes: [any FindingCode] {
        let kernelCodes: [[any FindingCode]] = [
            ClusterFindingCode.allCases, NodeFindingCode.allCases, StateFindingCode.allCases,
        ]
        return kernelCodes.flatMap { $0 } + capabilities.flatMap { $0.findingCodes }
    }

    package static var limits: [LimitSection] { KernelLimits.sections + capabilities.flatMap { $0.limits } }

    /// Lists the requests without a running node, so that even a sealed one recognizes them all.
    package static var adminRequests: [any AdminRequest.Type] {
        let kernelRequests: [any AdminRequest.Type] = [
            ClusterStatusRequest.self, FindingsRequest.self, TransferLeadershipRequest.self, HoldUpgradeRequest.self,
            SnapshotRequest.self, RemoveNodeRequest.self, CreateJoinTokenRequest.self, ListJoinTokensRequest.self,
            RevokeJoinTokenRequest.self, RotateKeysRequest.self, RotateKeysAndEndSessionsRequest.self,
            CAAdditionsRequest.self, RotateAuthorityRequest.self, VerifyStatesRequest.self, RepairStatesRequest.self,
            CompactRequest.self, ShowClusterAccountRequest.self, SetClusterAccountRequest.self,
        ]
        return kernelRequests + capabilities.flatMap { $0.adminRequests }
    }
}
