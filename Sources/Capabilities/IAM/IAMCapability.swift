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

    package static var adminRequests: [any AdminRequest.Type] {
        [
            ListAccountsRequest.self, CreateAccountRequest.self, SetAccountDisabledRequest.self,
            CreateRootKeyRequest.self, DisableRootKeyRequest.self, SetProviderKeysRequest.self,
            RemoveProviderKeysRequest.self,
        ]
    }

    private let node: NodeContext

    package init(on node: NodeContext) { self.node = node }

    package func makeComponents() -> [any Component] { [] }
    package func serve(_ services: Services) -> [any LeaderTask] { [] }
    package func addMetrics(to page: inout MetricsPage) {}
    package func findings() async throws -> [Finding] {
        try await runBlocking { try OpenRoles.findings(in: node.store) }
    }
    package func close() async {}
}
