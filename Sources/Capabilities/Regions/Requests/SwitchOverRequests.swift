internal import AuditRecords
internal import Operator
internal import Processes
internal import Replicas
internal import Standby
internal import State

struct PlanSwitchOverRequest: AdminRequest {
    let target: String

    static let path = ["switchOver", "_0", "plan"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { AuditFields(.read, ReplicasAuditAction.switchOverRegion, ["to": target]) }

    func answer(on node: NodeContext) async throws -> SwitchOverStatus {
        try await node.regionHandler().planSwitchOver(to: target).withAccessWarnings(from: node.store)
    }
}

/// Starts a switch-over, or finds the one that is under way.
struct BeginSwitchOverRequest: AdminRequest {
    let target: String

    static let path = ["switchOver", "_0", "begin"]
    static let impact = AdminImpact.needsConsent
    var auditFields: AuditFields? { AuditFields(.write, ReplicasAuditAction.switchOverRegion, ["to": target]) }

    func answer(on node: NodeContext) async throws -> SwitchOverStatus {
        try await node.regionHandler().beginSwitchOver(to: target).withAccessWarnings(from: node.store)
    }
}

/// Takes the steps that are possible, and returns after a change of phase or about a second.
struct AdvanceSwitchOverRequest: AdminRequest {
    let target: String
    let id: String

    static let path = ["switchOver", "_0", "advance"]
    static let impact = AdminImpact.needsConsent
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> SwitchOverStatus {
        try await node.regionHandler().advanceSwitchOver(to: target, id: id)
    }
}

struct AbortSwitchOverRequest: AdminRequest {
    let target: String
    /// If set, only the switch-over with this ID is aborted.
    let id: String?

    static let path = ["switchOver", "_0", "abort"]
    static let impact = AdminImpact.needsConsent
    var auditFields: AuditFields? { AuditFields(.write, ReplicasAuditAction.abortSwitchOver, ["to": target]) }

    func answer(on node: NodeContext) async throws -> SwitchOverStatus {
        try await node.regionHandler().abortSwitchOver(to: target, id: id)
    }
}

extension SwitchOverStatus {
    fileprivate func withAccessWarnings(from store: StateStore) async throws -> Self {
        guard state != .completed else { return self }
        var status = self
        status.accessWarnings = try await runBlocking { try store.standbyKeys.policyWarnings(for: region) }
        return status
    }
}
