package import API
package import ArgumentParser
internal import AuditRecords
package import Operator
internal import Processes
package import State

/// Accounts, their users, roles and policies, and the sessions of STS.
package struct IAMCapability: SimpleCapability {
    package static var stateDescription: StateDescription { StateDescription(salvage: { try $0.salvageIdentities() }) }
    package static var services: [Service] { [.iam, .securityTokens] }
    package static var auditActions: [any DocumentedAuditAction] { IAMAuditAction.allCases }
    package static var findingCodes: [any FindingCode] { IAMFindingCode.allCases }
    package static var limits: [LimitSection] { IAMLimits.sections }
    package static var commands: [any ParsableCommand.Type] { [] }
    package static var operatorCommands: [any ParsableCommand.Type] { [AccountCommands.self] }

    package static var adminRoutes: [AdminRoute<Self>] {
        [
            AdminRoute(AccountRequest.self) { try await $0.handler.answer($1) },
            AdminRoute(ProviderRequest.self) { try await $0.handler.answer($1) },
        ]
    }

    private let handler: AccountsHandler

    package init(on node: NodeContext) { handler = AccountsHandler(node: node) }

    package func makeComponents() -> [any Component] { [] }
    package func serve(_ services: Services) -> [any LeaderTask] { [] }
    package func addMetrics(to page: inout MetricsPage) {}
    package func findings() async throws -> [Finding] {
        try await runBlocking { try OpenRoles.findings(in: handler.node.store) }
    }
    package func close() async {}
}
