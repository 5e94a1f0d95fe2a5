package import API
package import ArgumentParser
package import Operator
package import State

/// The audit trail capability: anchoring, forwarding and search, including CloudTrail's API.
///
/// The executable starts ``NodeAudit`` before any capability, so that recording begins before anything else happens.
package struct AuditCapability: Capability, RemovalObserver {
    package static var stateDescription: StateDescription { .none }
    package static var services: [Service] {
        [
            .cloudTrail,
            .adminQueries(SearchAuditRecords.self, GetSecretUsage.self, GetAuditCost.self, VerifyAuditTrail.self),
        ]
    }
    package static var commands: [any ParsableCommand.Type] { [AuditCommands.self] }
    package static var operatorCommands: [any ParsableCommand.Type] { [] }
    package static var adminRoutes: [AdminRoute<Self>] {
        [
            AdminRoute(AuditRequest.self) { try await $0.handler.answer($1) },
            AdminRoute(TrailSetting.Request.self) { capability, _ in
                AdminHandler.Response(json: try TrailSetting(on: capability.node))
            },
            AdminRoute(RepairRequest.self) { try await FileRepair(copier: $0.handler.copier).answer($1) },
            AdminRoute(SwitchRequest.self) {
                try await SwitchHandler(node: $0.node, switchMonitor: $0.audit?.switchMonitor).answer($1)
            },
        ]
    }

    private let node: NodeContext
    private let handler: AuditHandler
    /// Nil on a node without a trail.
    private let audit: NodeAudit?

    package init(on node: NodeContext) {
        self.node = node
        handler = AuditHandler(on: node)
        audit = node.trail == nil ? nil : node.dependency(NodeAudit.self)
    }

    package func makeComponents() -> [any Component] { [SharedVerification(on: node)] }
    package func serve(_ services: Services) -> [any LeaderTask] { [] }
    package func prepareRemoval(of node: UInt64) async throws -> [String] {
        try await handler.copier.copyBeforeRemoval(from: node)
    }

    package func addMetrics(to page: inout MetricsPage) {
        audit?.addMetrics(to: &page)
        handler.copier.addMetrics(to: &page)
    }

    package func findings() async throws -> [Finding] {
        try AuditFindings(node: node, forwarders: audit?.forwarders ?? []).allFindings() + handler.copier.findings()
    }

    package func close() async {
        await audit?.close()
        await handler.copier.close()
    }
}
