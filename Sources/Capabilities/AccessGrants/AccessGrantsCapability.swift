package import API
package import ArgumentParser
package import Operator
package import State

/// Gives and ends rights to secrets, and the keys of applications. IAM's state holds both.
package struct AccessGrantsCapability: SimpleCapability {
    package static var stateDescription: StateDescription { .none }
    package static var services: [Service] { [.accessGrants, .policyGrants, .grantPolicies] }
    package static var auditActions: [any DocumentedAuditAction] { [] }
    package static var findingCodes: [any FindingCode] { [] }
    package static var limits: [LimitSection] { AccessGrantsLimits.sections }
    package static var commands: [any ParsableCommand.Type] { [AccessCommands.self] }
    package static var operatorCommands: [any ParsableCommand.Type] { [] }
    package static var adminRequests: [any AdminRequest.Type] { [] }

    package init(on node: NodeContext) {}

    package func makeComponents() -> [any Component] { [SignInApprovalCheck()] }
    package func serve(_ services: Services) -> [any LeaderTask] { [] }
    package func addMetrics(to page: inout MetricsPage) {}
    package func findings() async throws -> [Finding] { [] }
    package func close() async {}
}
